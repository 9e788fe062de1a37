//! The certificate authorities that a client trusts.

use std::path::Path;

use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;

/// Returns the public authorities, and those in a PEM file.
///
/// # Errors
/// Says why the certificates in the file cannot be used.
pub fn authorities(file: Option<&Path>) -> Result<RootCertStore, String> {
    let mut roots: RootCertStore = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
    let Some(file) = file else {
        return Ok(roots);
    };
    let own: Result<Vec<_>, _> = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    match roots.add_parsable_certificates(own.map_err(|error| error.to_string())?) {
        (1.., 0) => Ok(roots),
        (_, 0) => Err("it has none".to_owned()),
        (_, damaged) => Err(format!("{damaged} of them are damaged")),
    }
}
