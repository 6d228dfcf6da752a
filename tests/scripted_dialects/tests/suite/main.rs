//! The providers' rules, as the scripted provider keeps them.

mod families;
mod requests;
mod rules;
