//! Images for a request: from files, from the words of a prompt, from the clipboard.

use crate::error::Error;
use aiex_contract::{AttachedImage, Content};
use aiex_tools::images::{IMAGE_FILE_BYTES_MAX, fitted, media_type};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const ENDINGS: [&str; 5] = [".png", ".jpg", ".jpeg", ".gif", ".webp"];
/// Programs that print the clipboard's image as PNG: for Wayland, X11 and macOS.
const CLIPBOARDS: [&str; 3] = [
    "wl-paste --type image/png",
    "xclip -selection clipboard -target image/png -out",
    "pngpaste -",
];

/// Reads an image; its bytes say what it is.
pub(crate) fn read(path: &Path) -> Result<AttachedImage, Error> {
    let mut bytes = Vec::new();
    aiex_executor::source_hashes::open(path)
        .and_then(|file| {
            file.take(IMAGE_FILE_BYTES_MAX as u64 + 1)
                .read_to_end(&mut bytes)
        })
        .map_err(|error| Error::file("read", path, &error))?;
    let (media_type, data) = fitted(bytes).map_err(|why| {
        Error::usage(
            format!("{} {why}", path.display()),
            "save it as a PNG or JPEG of at most 2,000 pixels a side",
        )
    })?;
    Ok(AttachedImage {
        media_type: media_type.to_owned(),
        data: Content::Inline(data),
    })
}

/// The images that a prompt names as `@path`, or by an absolute path as a terminal writes a dropped file.
pub(crate) fn named_in(text: &str, project: &Path) -> Vec<PathBuf> {
    let quoted = ['\'', '"']
        .into_iter()
        .flat_map(|quote| text.split(quote))
        .map(str::to_owned);
    let escaped = text.replace("\\ ", "\0");
    let words = escaped.split_whitespace().map(|it| {
        it.trim_end_matches(['.', ',', '?', '!', ':'])
            .replace('\0', " ")
    });
    let mut found = Vec::new();
    for word in words.chain(quoted) {
        if !ENDINGS.iter().any(|end| word.to_lowercase().ends_with(end)) {
            continue;
        }
        let path = match word.strip_prefix('@') {
            // a link of the repository could lead to any picture of the person
            Some(inner) => project
                .join(inner)
                .canonicalize()
                .ok()
                .filter(|it| inner.starts_with('/') || it.starts_with(project)),
            None => word.starts_with('/').then(|| PathBuf::from(word)),
        };
        found.extend(path.filter(|it| it.is_file() && !found.contains(it)));
    }
    found
}

/// The clipboard's image; `None` when it has none, or no program is there to read it.
pub(crate) fn of_clipboard() -> Option<Vec<u8>> {
    CLIPBOARDS.iter().find_map(|line| {
        let mut words = line.split(' ');
        let output = Command::new(words.next()?)
            .args(words)
            .stdin(Stdio::null())
            .output()
            .ok()?;
        media_type(&output.stdout).map(|_| output.stdout)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prompt_names_images_as_terminals_and_people_write_them() {
        let place = tempfile::tempdir().unwrap();
        let home = place.path().canonicalize().unwrap();
        let (project, shot) = (home.join("shop"), home.join("my shot.PNG"));
        std::fs::create_dir(&project).unwrap();
        for file in [&shot, &project.join("logo.png")] {
            std::fs::write(file, b"\x89PNG").unwrap();
        }
        std::os::unix::fs::symlink(&shot, project.join("link.png")).unwrap();
        let shown = shot.display().to_string();
        for (text, count) in [
            (format!("why '{shown}' now"), 1),
            (format!("{} and @logo.png?", shown.replace(' ', "\\ ")), 2),
            ("delete logo.png, @link.png and /none.png".to_owned(), 0),
        ] {
            assert_eq!(named_in(&text, &project).len(), count, "{text}");
        }
        assert_eq!(read(&shot).unwrap().media_type, "image/png");
    }
}
