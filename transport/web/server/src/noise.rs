//! The server's side of the Noise handshakes, and its certificate chain.

use anyhow::{Context, Result};
use wacore::{handshake::NoiseHandshake, libsignal::protocol::KeyPair, noise::NoiseCipher};
use wacore_binary::{
    Node,
    consts::{NOISE_PATTERN_IK, NOISE_PATTERN_XX, NOISE_PATTERN_XXFALLBACK, WA_CONN_HEADER},
};
use waproto::{
    buffa::{Message, MessageField},
    whatsapp::{
        CertChain, ClientPayload, HandshakeMessage,
        cert_chain::{NoiseCertificate, noise_certificate::Details},
        handshake_message::ServerHello,
    },
};

use crate::{
    Options,
    keys::{generate, public, sign},
    socket::Socket,
    stanza::now,
};

/// To either side of the start, in seconds. Clients use IK only within this time.
const VALIDITY: u64 = 365 * 24 * 3600;

pub(crate) struct Identity {
    root: Vec<u8>,
    key: KeyPair,
    chain: Vec<u8>,
}

/// What a client has said in its handshake.
pub(crate) struct Greeting {
    pub(crate) noise_key: Vec<u8>,
    pub(crate) payload: Box<ClientPayload>,
}

/// Encrypts and decrypts the stanzas of one connection.
pub(crate) struct Cipher {
    reading: NoiseCipher,
    writing: NoiseCipher,
    read: u32,
    written: u32,
}

impl Identity {
    pub(crate) fn generate(options: Options) -> Self {
        let (root, intermediate, certified) = (generate(), generate(), generate());
        let chain = CertChain {
            intermediate: MessageField::some(certificate(1, &intermediate, &root)),
            leaf: MessageField::some(certificate(2, &certified, &intermediate)),
        };
        Self {
            root: public(&root),
            key: if options.with_foreign_certificate {
                generate()
            } else {
                certified
            },
            chain: chain.encode_to_vec(),
        }
    }

    pub(crate) fn root_key(&self) -> &[u8] {
        &self.root
    }

    pub(crate) async fn handshake(&self, socket: &mut Socket) -> Result<(Cipher, Greeting)> {
        let hello = receive(socket)
            .await?
            .client_hello
            .into_option()
            .context("no hello")?;
        let theirs = hello.ephemeral.context("no ephemeral key")?;
        let Some((key, payload)) = hello.r#static.zip(hello.payload) else {
            return self.introduce(socket, NOISE_PATTERN_XX, &theirs).await;
        };
        // The client may remember the key of an earlier server on this port.
        let Ok((mut noise, greeting)) = self.recognise(&theirs, &key, &payload) else {
            return self
                .introduce(socket, NOISE_PATTERN_XXFALLBACK, &theirs)
                .await;
        };
        let ours = add_ephemeral(&mut noise, &theirs)?;
        mix(&mut noise, &ours, &greeting.noise_key)?;
        socket.send([self.hello(&mut noise, &ours, None)?]).await?;
        Ok((Cipher::new(noise)?, greeting))
    }

    /// Reads the first message of IK.
    fn recognise(
        &self,
        theirs: &[u8],
        key: &[u8],
        payload: &[u8],
    ) -> Result<(NoiseHandshake, Greeting)> {
        let mut noise = NoiseHandshake::new(NOISE_PATTERN_IK, &WA_CONN_HEADER)?;
        noise.authenticate(&public(&self.key));
        noise.authenticate(theirs);
        mix(&mut noise, &self.key, theirs)?;
        let greeting = read_greeting(&mut noise, &self.key, key, payload)?;
        Ok((noise, greeting))
    }

    /// Runs XX after its first message.
    async fn introduce(
        &self,
        socket: &mut Socket,
        pattern: &str,
        theirs: &[u8],
    ) -> Result<(Cipher, Greeting)> {
        let mut noise = NoiseHandshake::new(pattern, &WA_CONN_HEADER)?;
        noise.authenticate(theirs);
        let ours = add_ephemeral(&mut noise, theirs)?;
        let key = noise.encrypt(&public(&self.key))?;
        mix(&mut noise, &self.key, theirs)?;
        socket
            .send([self.hello(&mut noise, &ours, Some(key))?])
            .await?;
        let finish = receive(socket)
            .await?
            .client_finish
            .into_option()
            .context("no finish")?;
        let (key, payload) = finish
            .r#static
            .zip(finish.payload)
            .context("incomplete finish")?;
        let greeting = read_greeting(&mut noise, &ours, &key, &payload)?;
        Ok((Cipher::new(noise)?, greeting))
    }

    fn hello(
        &self,
        noise: &mut NoiseHandshake,
        ours: &KeyPair,
        key: Option<Vec<u8>>,
    ) -> Result<Vec<u8>> {
        let server_hello = MessageField::some(ServerHello {
            ephemeral: Some(public(ours)),
            r#static: key,
            payload: Some(noise.encrypt(&self.chain)?),
            ..ServerHello::default()
        });
        Ok(HandshakeMessage {
            server_hello,
            ..HandshakeMessage::default()
        }
        .encode_to_vec())
    }
}

impl Cipher {
    pub(crate) fn open(&mut self, mut frame: Vec<u8>) -> Result<Node> {
        self.reading
            .decrypt_in_place_with_counter(self.read, &mut frame)?;
        self.read += 1;
        let plain = wacore_binary::util::unpack(&frame)?;
        Ok(wacore_binary::marshal::unmarshal_ref(&plain)?.to_owned())
    }

    pub(crate) fn seal(&mut self, stanza: &Node) -> Result<Vec<u8>> {
        let mut frame = wacore_binary::marshal(stanza)?;
        self.writing
            .encrypt_in_place_with_counter(self.written, &mut frame)?;
        self.written += 1;
        Ok(frame)
    }

    fn new(noise: NoiseHandshake) -> Result<Self> {
        let (reading, writing) = noise.finish()?;
        Ok(Self {
            reading,
            writing,
            read: 0,
            written: 0,
        })
    }
}

fn certificate(serial: u32, subject: &KeyPair, issuer: &KeyPair) -> NoiseCertificate {
    let details = Details {
        serial: Some(serial),
        issuer_serial: Some(serial - 1),
        key: Some(public(subject)),
        not_before: Some(now() - VALIDITY),
        not_after: Some(now() + VALIDITY),
    }
    .encode_to_vec();
    NoiseCertificate {
        signature: Some(sign(issuer, &details)),
        details: Some(details),
    }
}

async fn receive(socket: &mut Socket) -> Result<HandshakeMessage> {
    Ok(HandshakeMessage::decode_from_slice(&socket.frame().await?)?)
}

fn mix(noise: &mut NoiseHandshake, ours: &KeyPair, theirs: &[u8]) -> Result<()> {
    Ok(noise.mix_shared_secret(ours.private_key.serialize(), theirs)?)
}

fn add_ephemeral(noise: &mut NoiseHandshake, theirs: &[u8]) -> Result<KeyPair> {
    let ours = generate();
    noise.authenticate(&public(&ours));
    mix(noise, &ours, theirs)?;
    Ok(ours)
}

fn read_greeting(
    noise: &mut NoiseHandshake,
    ours: &KeyPair,
    key: &[u8],
    payload: &[u8],
) -> Result<Greeting> {
    let noise_key = noise.decrypt(key)?;
    mix(noise, ours, &noise_key)?;
    let payload = Box::new(ClientPayload::decode_from_slice(&noise.decrypt(payload)?)?);
    Ok(Greeting { noise_key, payload })
}
