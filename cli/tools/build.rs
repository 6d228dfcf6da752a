//! Compiles the libraries that are loaded into programs that are not ours: the clock that tests are run with elsewhere,
//! and the loopback of the Landlock tier.

use std::path::PathBuf;

const LIBRARIES: [(&str, &str); 2] = [
    ("src/fake_environment/clock.c", "clock.so"),
    ("src/sandbox/loopback.c", "loopback.so"),
];

#[allow(
    clippy::disallowed_methods,
    reason = "cargo tells a build script where to write by a variable"
)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    for (source, name) in LIBRARIES {
        println!("cargo:rerun-if-changed={source}");
        let library = PathBuf::from(std::env::var("OUT_DIR")?).join(name);
        if std::env::var("CARGO_CFG_TARGET_OS")? != "linux" {
            std::fs::write(library, [])?; // nothing can be preloaded there in this way
            continue;
        }
        let compiler = cc::Build::new().opt_level(2).debug(false).get_compiler();
        let object = library.with_extension("o");
        // Two steps, because Zig's compiler finds no C headers with -nostdlib.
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
    }
    Ok(())
}
