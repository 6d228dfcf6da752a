//! Scripts, styles and the icon, from the binary, under names that change with their content.

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use http::{HeaderMap, StatusCode};
use std::io::Read as _;
use std::sync::LazyLock;

pub(crate) struct Asset {
    pub(crate) url: String,
    media_type: &'static str,
    plain: Vec<u8>,
    gzipped: Option<Vec<u8>>,
}

pub(crate) static SCRIPT: LazyLock<Asset> = LazyLock::new(|| {
    Asset::new(
        "js",
        "text/javascript; charset=utf-8",
        [
            include_str!("../assets/vendor/htmx.min.js"),
            include_str!("../assets/vendor/hx-sse.min.js"),
            include_str!("../assets/vendor/uPlot.iife.min.js"),
            include_str!("../assets/console.js"),
        ]
        .join("\n;"),
    )
});
pub(crate) static STYLE: LazyLock<Asset> = LazyLock::new(|| {
    Asset::new(
        "css",
        "text/css; charset=utf-8",
        [
            include_str!("../assets/vendor/uPlot.min.css"),
            include_str!("../assets/console.css"),
        ]
        .concat(),
    )
});
pub(crate) static ICON: LazyLock<Asset> = LazyLock::new(|| {
    Asset::new(
        "svg",
        "image/svg+xml",
        include_str!("../assets/icon.svg").to_owned(),
    )
});

impl Asset {
    fn new(extension: &str, media_type: &'static str, text: String) -> Self {
        let mut gzipped = Vec::new();
        let packed = flate2::read::GzEncoder::new(text.as_bytes(), Compression::default())
            .read_to_end(&mut gzipped);
        Self {
            url: format!(
                "/console/assets/{:.16}.{extension}",
                blake3::hash(text.as_bytes()).to_hex()
            ),
            media_type,
            gzipped: packed.ok().map(|_| gzipped),
            plain: text.into_bytes(),
        }
    }
}

/// Needs no token, and leaves no audit record.
pub fn assets() -> Router {
    Router::new().route("/console/assets/{name}", axum::routing::get(serve))
}

async fn serve(Path(name): Path<String>, headers: HeaderMap) -> Response {
    // during an upgrade, the page may have come from a node of another version
    let all: [&'static Asset; 3] = [&SCRIPT, &STYLE, &ICON];
    let Some(asset) = all
        .into_iter()
        .find(|it| it.url.rsplit('.').next() == name.rsplit('.').next())
    else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let caching = if asset.url.rsplit('/').next() == Some(&name) {
        "public, max-age=31536000, immutable"
    } else {
        "no-store"
    };
    let own = [
        ("content-type", asset.media_type),
        ("cache-control", caching),
        ("vary", "accept-encoding"),
        ("x-content-type-options", "nosniff"),
    ];
    let accepted = headers
        .get("accept-encoding")
        .and_then(|it| it.to_str().ok())
        .unwrap_or_default();
    match &asset.gzipped {
        Some(gzipped) if accepted.contains("gzip") => {
            (own, [("content-encoding", "gzip")], gzipped.as_slice()).into_response()
        }
        _ => (own, asset.plain.as_slice()).into_response(),
    }
}
