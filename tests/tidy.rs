//! The habits of the house, as tests: floors and doors, file sizes, names, documents.

mod cli_modules;
mod docs;
mod files;
mod floors;
mod installers;
mod repository;
