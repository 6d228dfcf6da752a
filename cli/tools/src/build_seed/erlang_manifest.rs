//! The manifest of Mix's Erlang compiler names its `.beam` files by path, and Mix deletes those that it does not expect.
//! An unchanged copy of it would delete them in the build that it came from.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, Write},
    os::unix::ffi::OsStrExt,
    path::Path,
};

/// In Erlang's external term format; four bytes of length follow.
const BINARY_TAG: u8 = 109;

/// Makes the manifest in a copy of an application name the files in `ebin`. Keeps its time, and follows no link.
pub(super) fn relocate(application: &Path, ebin: &Path, project: &Path) -> io::Result<()> {
    let directory = application.join(".mix");
    let manifest = directory.join("compile.erlang");
    if directory.is_symlink() || manifest.is_symlink() || !manifest.is_file() {
        return Ok(());
    }
    let modified = manifest.metadata()?.modified()?;
    let bytes = relocated(&fs::read(&manifest)?, ebin, project);
    let mut file = File::create(manifest)?;
    file.write_all(&bytes)?;
    file.set_modified(modified)
}

fn relocated(mut rest: &[u8], ebin: &Path, project: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let Some((&tag, after)) = rest.split_first() {
        bytes.push(tag);
        rest = after;
        if tag == BINARY_TAG
            && let Some((old, after)) = beam_path(rest)
        {
            // Mix spells a path relative to the project where it can
            let within = ebin
                .strip_prefix(project)
                .ok()
                .filter(|_| old.is_relative());
            let new = within
                .unwrap_or(ebin)
                .join(old.file_name().unwrap_or_default());
            bytes.extend(
                u32::try_from(new.as_os_str().len())
                    .unwrap_or(0)
                    .to_be_bytes(),
            );
            bytes.extend(new.as_os_str().as_bytes());
            rest = after;
        }
    }
    bytes
}

/// A binary that is such a path, and what follows it.
fn beam_path(bytes: &[u8]) -> Option<(&Path, &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (text, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    let path = Path::new(OsStr::from_bytes(text));
    (text.ends_with(b".beam") && !text.contains(&0) && path.parent()?.ends_with("ebin"))
        .then_some((path, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// `{1, [{path, []}]}`
    fn manifest(path: &str) -> Vec<u8> {
        let length = [u8::try_from(path.len()).unwrap()];
        [
            b"\x83h\x02a\x01l\0\0\0\x01h\x02m\0\0\0",
            &length[..],
            path.as_bytes(),
            b"jj",
        ]
        .concat()
    }

    #[test]
    fn compiled_files_are_named_as_mix_will_name_them() {
        for (old, ebin, new) in [
            ("/p/_build/ebin/m.beam", "/ours/ebin", "/ours/ebin/m.beam"),
            ("_build/ebin/m.beam", "/ours/ebin", "/ours/ebin/m.beam"),
            ("_build/ebin/m.beam", "/p/in/ebin", "in/ebin/m.beam"),
            ("/p/_build/ebin/m.beam", "/p/in/ebin", "/p/in/ebin/m.beam"),
            ("src/m.erl", "/ours/ebin", "src/m.erl"),
        ] {
            let moved = |bytes: &[u8]| relocated(bytes, Path::new(ebin), Path::new("/p"));
            let old = manifest(old);
            assert_eq!(moved(&old), manifest(new));
            for end in 0..old.len() - 2 {
                assert_eq!(moved(&old[..end]), old[..end]);
            }
        }
    }

    proptest! {
        /// Project code can write any bytes there.
        #[test]
        fn a_path_is_moved_among_any_bytes(before: Vec<u8>, after: Vec<u8>, name in "[a-z_é]{1,40}") {
            let bytes = |ebin: &str| [&before[..], &manifest(&format!("{ebin}/{name}.beam")), &after].concat();
            let moved = relocated(&bytes("/p/_build/ebin"), Path::new("/ours/ebin"), Path::new("/p"));
            prop_assert_eq!(moved, bytes("/ours/ebin"));
        }
    }
}
