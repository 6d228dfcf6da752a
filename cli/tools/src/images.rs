//! Makes an image one that every provider takes.

use std::io::Cursor;

use base64::Engine as _;
use image::{ImageOutputFormat, io::Reader};

/// Of a file before it is scaled.
pub const IMAGE_FILE_BYTES_MAX: usize = 32 << 20;
/// Providers scale anything larger down, or refuse it.
const SIDE_PIXELS_MAX: u32 = 2_000;
/// 5 MB in base64, Claude's limit.
const SENT_BYTES_MAX: usize = 3_700_000;
/// A scaled image above this is a photograph, and better a JPEG.
const PNG_BYTES_MAX: usize = 1 << 20;

/// The media type and the base64 of an image, scaled down where needed.
///
/// # Errors
/// What the file is instead, to follow its name.
pub fn fitted(bytes: Vec<u8>) -> Result<(&'static str, String), &'static str> {
    let kind = media_type(&bytes).ok_or("is not a PNG, JPEG, GIF or WebP image")?;
    if bytes.len() > IMAGE_FILE_BYTES_MAX {
        return Err("is larger than 32 MiB");
    }
    let reader = || Reader::new(Cursor::new(&bytes)).with_guessed_format().ok();
    let side = reader()
        .and_then(|it| it.into_dimensions().ok())
        .map_or(0, |(width, height)| width.max(height));
    let scaled = || {
        let image = reader()?
            .decode()
            .ok()?
            .thumbnail(side.min(SIDE_PIXELS_MAX), side.min(SIDE_PIXELS_MAX));
        let (mut png, mut jpeg) = (Cursor::new(Vec::new()), Cursor::new(Vec::new()));
        image.write_to(&mut png, ImageOutputFormat::Png).ok()?;
        if png.get_ref().len() <= PNG_BYTES_MAX {
            return Some(("image/png", png.into_inner()));
        }
        image
            .into_rgb8()
            .write_to(&mut jpeg, ImageOutputFormat::Jpeg(85))
            .ok()?;
        Some(("image/jpeg", jpeg.into_inner()))
    };
    let is_large = side > SIDE_PIXELS_MAX || bytes.len() > SENT_BYTES_MAX;
    // a GIF is not decoded here, and some providers take it as it is
    let (kind, bytes) = is_large.then(scaled).flatten().unwrap_or((kind, bytes));
    if bytes.len() > aiex_contract::IMAGES_BYTES_MAX / 4 * 3 {
        return Err("is larger than 9 MiB, and cannot be scaled down");
    }
    Ok((
        kind,
        base64::engine::general_purpose::STANDARD.encode(bytes),
    ))
}

/// By the first bytes.
#[must_use]
pub fn media_type(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [
            b'R',
            b'I',
            b'F',
            b'F',
            _,
            _,
            _,
            _,
            b'W',
            b'E',
            b'B',
            b'P',
            ..,
        ] => Some("image/webp"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tall_image_is_scaled_and_keeps_its_shape() {
        let mut png = Cursor::new(Vec::new());
        image::RgbImage::new(18, 9_000)
            .write_to(&mut png, ImageOutputFormat::Png)
            .unwrap();
        let sent = base64::engine::general_purpose::STANDARD
            .decode(fitted(png.into_inner()).unwrap().1)
            .unwrap();
        assert_eq!(
            image::load_from_memory(&sent)
                .unwrap()
                .into_rgb8()
                .dimensions(),
            (4, 2_000)
        );
    }
}
