//! Joins the modules of the Mix project in `vm/` into the one script that Aiex loads into a user's VM.
//!
//! The files are joined in the order of their paths, so none may need another one while it compiles.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

const SOURCES: &str = "vm/lib";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed={SOURCES}");

    let mut files = Vec::new();
    collect_sources(Path::new(SOURCES), &mut files)?;
    files.sort();

    let mut script = String::new();
    for file in files {
        script += &fs::read_to_string(file)?;
    }

    let directory = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    fs::write(Path::new(&directory).join("vm.exs"), script)
}

fn collect_sources(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();

        if path.is_dir() {
            collect_sources(&path, files)?;
        } else if path.extension().is_some_and(|extension| extension == "ex") {
            files.push(path);
        }
    }
    Ok(())
}
