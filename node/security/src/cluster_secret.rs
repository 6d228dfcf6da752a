//! The one secret that makes nodes a cluster, and the certificates that each node mints from it.
//!
//! Every node derives the same authority, signs a certificate of its own and trusts no other
//! authority. Nothing is stored: a node mints anew at each start and each day. While the secret is replaced, a
//! node holds two: it trusts both, and the old authority vouches for the new one. So two nodes talk if they share any.

use crate::Error;
use hkdf::Hkdf;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
};
use secrecy::{ExposeSecret, SecretString};
use sha2::Sha256;
use std::fmt;
use zeroize::Zeroizing;

/// The shortest cluster secret: what is shorter can be guessed from one recorded handshake.
pub const CLUSTER_SECRET_CHARACTERS_MIN: usize = 32;

/// The name in every node's certificate, beside the same with the node's id before it.
const SERVER_NAME: &str = "node.aiex.internal";
const AUTHORITY_INFO: &[u8] = b"aiex 2026 cluster authority ed25519 v1";
const FINGERPRINT_INFO: &[u8] = b"aiex 2026 cluster fingerprint v1";
const SEED_BYTES: usize = 32;
const FINGERPRINT_BYTES: usize = 4;
/// PKCS#8 of an Ed25519 key up to its seed (RFC 8410, section 7).
const PKCS8_PREFIX: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];

/// What a node derives from the cluster's secret.
pub struct ClusterSecret {
    authority_seed: Zeroizing<[u8; SEED_BYTES]>,
    fingerprint: String,
}

/// The secrets that a node holds.
#[derive(Debug)]
pub struct ClusterSecrets {
    pub current: ClusterSecret,
    /// The one that is being replaced.
    pub previous: Option<ClusterSecret>,
}

/// What a node needs for mutual TLS with the others, as PEM text.
#[derive(Clone)]
pub struct PeerCertificates {
    /// The cluster's authorities, the only ones to trust.
    pub authority_pem: String,
    /// This node's certificate with its chain, for serving and for connecting.
    pub certificate_pem: String,
    /// Its private key.
    pub key_pem: String,
    /// The name to expect in the certificate of every node.
    pub server_name: String,
}

impl ClusterSecret {
    /// Takes the text that all nodes share; white space around it does not count, so that a
    /// file and a variable can hold the same one. Fails when it is too short to be a secret.
    pub fn parse(text: &SecretString) -> Result<Self, Error> {
        let text = text.expose_secret().trim();
        let found = text.chars().count();
        if found < CLUSTER_SECRET_CHARACTERS_MIN {
            return Err(Error::ClusterSecretShort { found });
        }
        let hkdf = Hkdf::<Sha256>::new(None, text.as_bytes());
        let mut authority_seed = Zeroizing::new([0_u8; SEED_BYTES]);
        let mut fingerprint = [0_u8; FINGERPRINT_BYTES];
        hkdf.expand(AUTHORITY_INFO, authority_seed.as_mut())
            .map_err(|_| Error::KeyDerivation)?;
        hkdf.expand(FINGERPRINT_INFO, &mut fingerprint)
            .map_err(|_| Error::KeyDerivation)?;
        Ok(Self {
            authority_seed,
            fingerprint: hex::encode(fingerprint),
        })
    }

    /// Gives a short public name of the secret, for logs: nodes that differ in it cannot talk.
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Gives the key that authenticates gossip.
    fn gossip_key(&self) -> [u8; 32] {
        blake3::derive_key("aiex 2026 gossip v1", self.authority_seed.as_ref())
    }

    /// Mints a certificate for `node` with a fresh key, signed by the cluster's authority.
    fn peer_certificates(&self, node: &str) -> Result<PeerCertificates, Error> {
        let authority = self.authority()?;
        let mut params = CertificateParams::new(vec![
            SERVER_NAME.to_owned(),
            format!("{node}.{SERVER_NAME}"),
        ])?;
        params.distinguished_name = common_name(&format!("aiex node {node}"));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate()?;
        Ok(PeerCertificates {
            authority_pem: authority.pem(),
            certificate_pem: params.signed_by(&key, &authority)?.pem(),
            key_pem: key.serialize_pem(),
            server_name: SERVER_NAME.to_owned(),
        })
    }

    /// The authority, the same on every node. Its certificates have no practical end: the secret
    /// is what is trusted, and a wrong clock must not part a cluster.
    fn authority(&self) -> Result<CertifiedIssuer<'static, KeyPair>, Error> {
        let (params, key) = self.unsigned_authority()?;
        Ok(CertifiedIssuer::self_signed(params, key)?)
    }

    fn unsigned_authority(&self) -> Result<(CertificateParams, KeyPair), Error> {
        let mut pkcs8 = Zeroizing::new([0_u8; PKCS8_PREFIX.len() + SEED_BYTES]);
        let (prefix, seed) = pkcs8.split_at_mut(PKCS8_PREFIX.len());
        prefix.copy_from_slice(&PKCS8_PREFIX);
        seed.copy_from_slice(self.authority_seed.as_ref());
        let key = KeyPair::try_from(pkcs8.as_slice())?;
        let mut params = CertificateParams::default();
        // Other secret, other name: "unknown issuer" tells more than "bad signature".
        params.distinguished_name = common_name(&format!("aiex cluster {}", self.fingerprint));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        Ok((params, key))
    }
}

impl ClusterSecrets {
    /// Gives their public names; the second is empty when there is only one.
    pub fn fingerprints(&self) -> [&str; 2] {
        let previous = self.previous.as_ref().map(ClusterSecret::fingerprint);
        [self.current.fingerprint(), previous.unwrap_or_default()]
    }

    /// Gives the keys that authenticate gossip.
    pub fn gossip_keys(&self) -> Vec<[u8; 32]> {
        let all = self.previous.iter().chain([&self.current]);
        all.map(ClusterSecret::gossip_key).collect()
    }

    /// Mints a certificate for `node` with a fresh key, which whoever has one of the secrets believes.
    pub fn peer_certificates(&self, node: &str) -> Result<PeerCertificates, Error> {
        let mut minted = self.current.peer_certificates(node)?;
        if let Some(previous) = &self.previous {
            let (old, (new, key)) = (previous.authority()?, self.current.unsigned_authority()?);
            minted.certificate_pem += &new.signed_by(&key, &old)?.pem();
            minted.authority_pem += &old.pem();
        }
        Ok(minted)
    }
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

impl fmt::Debug for ClusterSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterSecret({})", self.fingerprint)
    }
}

// Never print the key.
impl fmt::Debug for PeerCertificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PeerCertificates({})", self.server_name)
    }
}

#[cfg(test)]
mod tests;
