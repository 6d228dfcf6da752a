//! Compiles a C file into a library that is preloaded into other people's programs. Two build scripts use this file.

use std::path::PathBuf;

/// Compiles `source`, and writes the library under `name` into Cargo's output directory.
#[allow(
    clippy::disallowed_methods,
    reason = "cargo tells a build script where to write by a variable"
)]
pub(crate) fn compile(source: &str, name: &str) -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed={source}");
    let library = PathBuf::from(std::env::var("OUT_DIR")?).join(name);

    // Only Linux can preload a library in this way, so other systems get an empty file.
    if std::env::var("CARGO_CFG_TARGET_OS")? != "linux" {
        return Ok(std::fs::write(library, [])?);
    }

    let compiler = cc::Build::new().opt_level(2).debug(false).get_compiler();
    let object = library.with_extension("o");

    // Compiling and linking are separate steps, because Zig's compiler finds no C headers with -nostdlib.
    let (mut compile, mut link) = (compiler.to_command(), compiler.to_command());
    compile
        .args(["-c", source, "-fPIC", "-fno-builtin"])
        .args(["-fno-stack-protector", "-U_FORTIFY_SOURCE", "-o"])
        .arg(&object);
    link.args(["-shared", "-nostdlib", "-s", "-o"])
        .args([library, object]);

    for mut step in [compile, link] {
        let status = step.status()?;
        if !status.success() {
            return Err(format!("the C compiler refused {source}: {status}").into());
        }
    }
    Ok(())
}
