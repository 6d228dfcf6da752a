"create table items (amount integer default 1)"
