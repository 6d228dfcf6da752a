create table items (amount integer, name varchar(10), note text);
