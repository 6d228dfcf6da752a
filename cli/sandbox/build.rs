//! Compiles the library that gives commands a loopback of their own under Landlock.

#[path = "build/preloaded_library.rs"]
mod preloaded_library;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    preloaded_library::compile("src/loopback.c", "loopback.so")
}
