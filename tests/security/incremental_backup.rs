//! A folder of incremental backups restores the last state: what was erased stays erased, under the newest master key.

use crate::security::harness::{Background, Company, Words, assert_has, items, text};
use aiex_tests::{CommandLine, Node, binary};
use anyhow::{Context as _, Result};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

fn back_up(admin: &CommandLine) -> Result<PathBuf> {
    let taken = admin.json("create backup ../backups --incremental --keep-days 1")?;
    Ok(text(&taken["file"])?.into())
}

fn is_increment(file: &Path) -> bool {
    file.extension() == Some(OsStr::new("increment"))
}

/// Renames the chain of `whole` as if it had begun long ago, and returns its name.
fn backdate(folder: &Path, whole: &Path) -> Result<String> {
    let name = whole
        .file_stem()
        .and_then(OsStr::to_str)
        .context("a name")?;
    let old = format!("aiex-2001{}", &name["aiex-2001".len()..]);
    for entry in fs::read_dir(folder)? {
        let file = entry?.path();
        if file.extension() == Some(OsStr::new("cursor")) {
            let noted = fs::read(&file)?;
            fs::write(&file, [old.as_bytes(), &noted[old.len()..]].concat())?;
        }
        fs::rename(&file, file.to_string_lossy().replace(name, &old))?;
    }
    Ok(old)
}

#[test]
fn a_folder_of_increments_restores_the_last_state() -> Result<()> {
    let mut company = Company::start(1, "")?;
    let (admin, folder) = (company.admin.clone(), company.home.path().join("backups"));
    assert_has(
        &admin.ends(2, "create backup ../backups --incremental")?,
        "needs a folder",
    );
    fs::create_dir(&folder)?;
    for _ in 0..2 {
        admin.ends(0, "explain code lib/shop.ex")?;
    }
    let listed = admin.json("list sessions")?;
    let [erased, kept] = [0, 1].map(|nth| text(&items(&listed["sessions"])[nth]["session_id"]));
    let (erased, kept) = (erased?, kept?);

    // A chain that has lost a link is not continued.
    let broken = [back_up(&admin)?, back_up(&admin)?, back_up(&admin)?];
    assert_eq!(
        broken.each_ref().map(|it| is_increment(it)),
        [false, true, true]
    );
    fs::remove_file(&broken[1])?;
    let whole = back_up(&admin)?;
    assert!(!is_increment(&whole), "{}", whole.display());
    fs::remove_file(&broken[0])?;
    fs::remove_file(&broken[2])?;

    // On a new day the old chain goes on until a new one has begun.
    let old = backdate(&folder, &whole)?;
    let every = "create backup ../backups --incremental --every 1 --keep-days 1";
    let repeating = Background::start(&mut admin.command(every.split_whitespace())?)?;
    repeating.line_with(&format!("{old}.000001-"))?;
    repeating.line_with(".backup")?;
    assert!(!repeating.line_with(".000001-")?.contains(&old));
    drop(repeating);

    admin.ends(0, &format!("erase session {erased} --reason asked --yes"))?;
    company.write("../new.key", [7; 32])?;
    admin.ends(0, "rotate keys --wait --master-key ../new.key")?;
    admin.ends(0, &format!("create note latest --session {kept}"))?;
    let last = back_up(&admin)?;
    company.cluster.nodes[0].stop()?;

    let home = company.home.path();
    let key = company.cluster.nodes[0].data_dir().join("keys/master.key");
    let flags = ["--restore", "--restore-key"].map(OsStr::new);
    let restore = [flags[0], folder.as_os_str(), flags[1], key.as_os_str()];
    let node = Node::start_as(&binary("aiex-node")?, home, None, &restore)?;
    let name = last.file_name().and_then(OsStr::to_str).context("a name")?;
    assert_has(&node.log()?, name);
    let admin = admin.with_endpoint(Some(&node.address));
    assert_has(&admin.ends(0, &format!("export session {kept}"))?, "latest");
    assert_has(
        &admin.ends(1, &format!("export session {erased}"))?,
        "not_found",
    );
    admin.ends(0, "export audit ../audit")?;
    admin.ends(0, "verify audit ../audit --keys ../audit/keys")?;
    Ok(())
}
