//! Writes compressed copies of text and wasm files. The server sends these copies, so it need not compress at each
//! request.

use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use flate2::{Compression, write::GzEncoder};

/// Extensions of files to compress. Others, such as images and fonts, are already compressed.
const EXTENSIONS: [&str; 7] = ["css", "html", "js", "json", "svg", "txt", "wasm"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// Only a `.gz` copy, within a second.
    Quick,
    /// A `.br` and a `.gz` copy, both as small as possible.
    Best,
}

#[derive(Debug)]
pub struct Compressed {
    /// The original file.
    pub path: PathBuf,
    pub bytes: usize,
    /// The size of the copy that browsers get.
    pub sent_bytes: usize,
}

/// Writes the copies for a folder and its subfolders.
pub fn folder(folder: &Path, effort: Effort) -> Result<Vec<Compressed>> {
    let mut done = Vec::new();
    let entries = fs::read_dir(folder).with_context(|| format!("read {}", folder.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    paths.sort();
    for path in paths {
        let ending = path.extension().and_then(|ending| ending.to_str());
        if path.is_dir() {
            done.extend(self::folder(&path, effort)?);
        } else if ending.is_some_and(|ending| EXTENSIONS.contains(&ending)) {
            let compressed = file(&path, effort).with_context(|| format!("compress {}", path.display()))?;
            done.push(compressed);
        }
    }
    Ok(done)
}

fn file(path: &Path, effort: Effort) -> Result<Compressed> {
    let content = fs::read(path)?;
    let level = match effort {
        Effort::Quick => Compression::new(4),
        Effort::Best => Compression::best(),
    };
    let mut gzip = GzEncoder::new(Vec::new(), level);
    gzip.write_all(&content)?;
    let mut sent = gzip.finish()?;
    fs::write(beside(path, "gz"), &sent)?;
    if effort == Effort::Best {
        sent.clear();
        let best = brotli::enc::BrotliEncoderParams { quality: 11, lgwin: 22, ..Default::default() };
        brotli::BrotliCompress(&mut content.as_slice(), &mut sent, &best)?;
        fs::write(beside(path, "br"), &sent)?;
    }
    Ok(Compressed { path: path.to_owned(), bytes: content.len(), sent_bytes: sent.len() })
}

fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".");
    name.push(ending);
    name.into()
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn copies_have_the_same_content_and_images_are_not_compressed() {
        let folder = tempfile::tempdir().unwrap();
        let text = "p { margin: 0 }\n".repeat(100);
        fs::create_dir(folder.path().join("pkg")).unwrap();
        fs::write(folder.path().join("pkg/aegis.css"), &text).unwrap();
        fs::write(folder.path().join("icon.png"), [1, 2, 3]).unwrap();

        let done = self::folder(folder.path(), Effort::Best).unwrap();

        assert_eq!(done.len(), 1);
        assert!(done[0].sent_bytes < done[0].bytes);
        let (mut brotli, mut gzip) = (Vec::new(), String::new());
        let copy = fs::read(folder.path().join("pkg/aegis.css.br")).unwrap();
        brotli::BrotliDecompress(&mut copy.as_slice(), &mut brotli).unwrap();
        let copy = fs::File::open(folder.path().join("pkg/aegis.css.gz")).unwrap();
        flate2::read::GzDecoder::new(copy).read_to_string(&mut gzip).unwrap();
        assert_eq!(brotli, text.as_bytes());
        assert_eq!(gzip, text);
        assert!(!folder.path().join("icon.png.br").exists());
    }
}
