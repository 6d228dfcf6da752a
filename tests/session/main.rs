//! The main job through real binaries: every verb on a real project, and every bad input.

mod ask;
mod bad_input;
mod bad_node;
mod bad_tool_calls;
mod changing_files;
mod chat;
mod database;
mod editors;
mod elixir_package;
mod executor;
mod first_start;
mod harness;
mod local;
mod long_sessions;
mod main_job;
mod model_answer_checks;
mod new_project;
mod operating_a_node;
mod recorded_tests;
mod serve_stdio;
mod sessions;
mod ten_steps;
mod time_travel;
mod tmux;
mod two_people;
mod working_directories;
