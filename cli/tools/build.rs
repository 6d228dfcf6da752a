//! Compiles the library that shows generated tests another time of day.

#[path = "../sandbox/build/preloaded_library.rs"]
mod preloaded_library;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    preloaded_library::compile("src/fake_environment/clock.c", "clock.so")
}
