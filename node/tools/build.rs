//! Compiles the clock that tests are run with elsewhere; it is loaded into programs that are not ours.

use std::path::PathBuf;

const SOURCE: &str = "src/fake_environment/clock.c";

#[allow(
    clippy::disallowed_methods,
    reason = "cargo tells a build script where to write by a variable"
)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed={SOURCE}");
    let library = PathBuf::from(std::env::var("OUT_DIR")?).join("clock.so");
    if std::env::var("CARGO_CFG_TARGET_OS")? != "linux" {
        return Ok(std::fs::write(library, [])?); // nothing can be preloaded there in this way
    }
    let mut build = cc::Build::new();
    let mut compiler = build.opt_level(2).debug(false).get_compiler().to_command();
    let status = compiler
        .args(["-shared", "-fPIC", "-nostdlib", "-fno-builtin", "-s"])
        .args(["-fno-stack-protector", "-U_FORTIFY_SOURCE", "-o"])
        .arg(&library)
        .arg(SOURCE)
        .status()?;
    if !status.success() {
        return Err(format!("the C compiler refused {SOURCE}: {status}").into());
    }
    Ok(())
}
