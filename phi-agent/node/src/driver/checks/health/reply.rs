//! Finds the status and the end of an HTTP reply.

use std::io;

use httparse::Status::{Complete, Partial};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};

/// The most bytes that are kept in search of the status, and of the end of the head.
const HEAD_MAX: usize = 16 << 10;

/// The start of a reply.
#[derive(Debug, Default)]
pub(super) struct Reply {
    bytes: Vec<u8>,
    /// Where the response begins that is being read. Interim responses come before it.
    start: usize,
}

/// What has come of the head of one response.
struct Head {
    /// Its length, once it is complete.
    parsed: httparse::Result<usize>,
    status: Option<u16>,
    framing: Framing,
}

/// What ends a body.
enum Framing {
    Length(u64),
    Chunks,
    Close,
}

impl Reply {
    /// Reads as far as the final status.
    pub(super) async fn read_status(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
    ) -> io::Result<u16> {
        loop {
            let Head { parsed, status, .. } = self.head();
            match (parsed, status) {
                // An interim response, such as "103 Early Hints". The real one follows.
                (Ok(Complete(len)), Some(100..200)) => self.start += len,
                (Ok(Partial), None | Some(100..200)) if self.read_more(stream).await? => {}
                _ if self.bytes.is_empty() => {
                    let why = "the connection was closed without a reply";
                    return Err(io::Error::new(io::ErrorKind::UnexpectedEof, why));
                }
                (Ok(Partial), None | Some(100..200)) => {
                    return Err(io::Error::other("the response has no status"));
                }
                (Err(httparse::Error::Status), _) | (_, None | Some(..200)) => {
                    return Err(io::Error::other("the response is not HTTP"));
                }
                // Only the status counts, so the headers may be late, odd or endless.
                (_, Some(status)) => return Ok(status),
            }
        }
    }

    /// Reads all that follows the status. The request asks the server to close, but some do not. So
    /// a stated length or the last chunk ends the wait too.
    pub(super) async fn skip_body(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
    ) -> io::Result<()> {
        let (framing, begin) = self.read_head(stream).await?;
        let mut body = BufReader::new(self.bytes.get(begin..).unwrap_or_default().chain(stream));
        match framing {
            Framing::Length(len) => skip(&mut body, len).await,
            Framing::Chunks => skip_chunks(&mut body).await,
            Framing::Close => skip(&mut body, u64::MAX).await,
        }
    }

    /// Reads the rest of the head. Returns what ends the body, and where that begins.
    async fn read_head(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
    ) -> io::Result<(Framing, usize)> {
        loop {
            let Head { parsed, framing, .. } = self.head();
            match parsed {
                Ok(Complete(len)) => return Ok((framing, self.start + len)),
                Ok(Partial) if self.read_more(stream).await? => {}
                Ok(Partial) | Err(_) => return Ok((Framing::Close, self.bytes.len())),
            }
        }
    }

    /// Returns whether more bytes have come, and have found room.
    async fn read_more(&mut self, stream: &mut (impl AsyncRead + Unpin)) -> io::Result<bool> {
        let room = HEAD_MAX.saturating_sub(self.bytes.len());
        self.bytes.reserve(room.min(1 << 10));
        Ok(stream.take(room as u64).read_buf(&mut self.bytes).await? > 0)
    }

    fn head(&self) -> Head {
        let bytes = self.bytes.get(self.start..).unwrap_or_default();
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut response = httparse::Response::new(&mut headers);
        // Only whole lines, because "200" may yet become "2000".
        let lines = bytes.iter().rposition(|it| *it == b'\n').and_then(|end| bytes.get(..=end));
        let parsed = response.parse(lines.unwrap_or_default());
        let value = |name| {
            let header =
                response.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
            Some(str::from_utf8(header.value).ok()?.trim().to_ascii_lowercase())
        };
        let length = value("content-length").and_then(|length| length.parse().ok());
        let framing = match (response.code, value("transfer-encoding"), length) {
            // These never have a body.
            (Some(204 | 304), ..) => Framing::Length(0),
            (_, Some(codings), _) if codings.ends_with("chunked") => Framing::Chunks,
            (_, _, Some(length)) => Framing::Length(length),
            (_, _, None) => Framing::Close,
        };
        Head { parsed, status: response.code, framing }
    }
}

async fn skip(body: &mut (impl AsyncBufRead + Unpin), len: u64) -> io::Result<()> {
    tokio::io::copy_buf(&mut body.take(len), &mut tokio::io::sink()).await.map(drop)
}

async fn skip_chunks(body: &mut (impl AsyncBufRead + Unpin)) -> io::Result<()> {
    loop {
        match httparse::parse_chunk_size(&read_line(body).await?) {
            Ok(Complete((_, 0))) => break,
            // A line break follows the data.
            Ok(Complete((_, len))) => skip(body, len.saturating_add(2)).await?,
            Ok(Partial) | Err(_) => return skip(body, u64::MAX).await,
        }
    }
    // Trailers may follow, and then an empty line.
    while !read_line(body).await?.trim_ascii().is_empty() {}
    Ok(())
}

async fn read_line(body: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    body.take(HEAD_MAX as u64).read_until(b'\n', &mut line).await?;
    Ok(line)
}

/// Reads a response as far as the end of its head. Returns its final status.
///
/// # Errors
///
/// When the stream fails, or is no response.
pub async fn read_status(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<u16> {
    let mut reply = Reply::default();
    let status = reply.read_status(stream).await?;
    reply.read_head(stream).await?;
    Ok(status)
}
