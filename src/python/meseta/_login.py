"""Where the cluster is, and how to log in: addresses, a credentials file and TLS."""

import base64
import contextlib
import json
import os
import re
import ssl
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

from nats.aio.client import RawCredentials

from ._addresses import (
    Address,
    demands_tls,
    login_in,
    parse_address,
    split_addresses,
    without_login,
)
from ._failures import AttemptError, Stage, reason_of
from ._local import find_local_cluster, local_cluster_at
from ._messages import Document

type TlsFiles = Mapping[str, str | Path]
"""The paths `ca`, `cert` and `key`."""

TLS_FILES = ("ca", "cert", "key")
CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", re.DOTALL)
USER_TOKEN = re.compile(r"BEGIN NATS USER JWT-+\n[\w-]+\.([\w-]+)\.")


class Login:
    def __init__(
        self,
        servers: str | Sequence[str] | None,
        credentials: str | Path | None,
        cluster: str | None = None,
        tls: TlsFiles | None = None,
    ) -> None:
        if unknown := set(tls or ()) - set(TLS_FILES):
            raise TypeError(f"tls has the keys ca, cert and key, not {', '.join(sorted(unknown))}")
        self._servers = split_addresses(servers or "")
        # The login in the environment is meant for its brokers, and must not reach others.
        env = {} if self._servers else os.environ
        self._servers = self._servers or split_addresses(env.get("MESETA_NATS_URL", ""))
        credentials = credentials or env.get("MESETA_NATS_CREDENTIALS")
        if tls is None:
            tls = {name: env.get(f"MESETA_NATS_{name.upper()}", "") for name in TLS_FILES}
        self._tls = {name: path for name, path in tls.items() if path}
        cluster = cluster or os.environ.get("MESETA_CLUSTER")
        is_named = self._servers or credentials or self._tls
        if not is_named and (local := find_local_cluster(cluster or None)):
            self._servers = split_addresses(local["nats_url"])
            credentials, cluster = local.get("nats_credentials"), local["cluster"]
        self._servers = self._servers or ["nats://127.0.0.1:4222"]
        self.cluster = cluster or "meseta"
        self.credentials = Path(credentials) if credentials else None
        self.addresses: list[Address] = []
        self.token: Document = {}
        """The claims of the credentials, such as their name."""
        self.authorities = ""
        """The certificates in the credentials file."""
        self._text = ""
        self._was_local = False

    def __str__(self) -> str:
        return ", ".join(map(without_login, self._servers))

    @property
    def tags(self) -> Sequence[str]:
        return tuple(self.token.get("nats", {}).get("tags", ()))

    @property
    def has_expired(self) -> bool:
        return bool(0 < self.token.get("exp", 0) <= time.time())

    @property
    def requires_tls(self) -> bool:
        return bool(self._tls or self.authorities) or any(map(demands_tls, self._servers))

    @property
    def has_own_authority(self) -> bool:
        return "ca" in self._tls or bool(self.authorities)

    @property
    def has_certificate(self) -> bool:
        return "cert" in self._tls

    def load(self) -> None:
        """Raises ValueError with a sentence if a setting or a file cannot be used."""
        if not re.fullmatch(r"[A-Za-z0-9_-]{1,64}", self.cluster):
            rule = 'a cluster name is 1 to 64 letters, digits, "-" and "_"'
            raise ValueError(f"{rule}, not {json.dumps(self.cluster[:80])}")
        self.addresses = list(dict.fromkeys(map(parse_address, self._servers)))
        self._read_credentials()
        if self._tls or self.authorities:
            self.tls_context()

    def renew(self) -> None:
        """The file may have been replaced. While it is unusable, its former content stays."""
        with contextlib.suppress(ValueError):
            self._read_credentials()

    def options_for(self, peer: Address) -> dict[str, Any]:
        """The options with which nats-py logs in at the other end of a socket."""
        local = local_cluster_at(peer)
        # When that cluster has ended, another user may listen on its port.
        if local is None and self._was_local:
            raise AttemptError(Stage.REFUSED, 'it does not belong to your "meseta up"')
        self._was_local = local is not None
        if local and "token" in local:
            return {"token": local["token"]}
        options: dict[str, Any] = next(filter(None, map(login_in, self._servers)), {})
        return (
            {**options, "user_credentials": RawCredentials(self._text)} if self._text else options
        )

    def tls_context(self) -> ssl.SSLContext:
        """Reads the files each time, because they may be replaced. Raises ValueError."""
        ca, cert, key = map(self._tls.get, TLS_FILES)
        if key and not cert:
            raise ValueError(f"the key {key} is given without its certificate")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        what = f"the authority {ca or self.credentials}"
        try:
            if self.has_own_authority:
                context.load_verify_locations(cadata=_certificates(ca) if ca else self.authorities)
            else:
                context.load_default_certs()
            if cert:
                what = f"the client certificate {cert} with the key in {key or cert}"
                if "PRIVATE KEY-----" not in _read(key or cert):
                    raise ValueError("there is no key in PEM format")
                _certificates(cert)
                context.load_cert_chain(cert, key, _refuse_passphrase)
        except (OSError, ValueError) as error:
            raise ValueError(f"{what} cannot be used: {reason_of(error)}") from None
        return context

    def _read_credentials(self) -> None:
        if self.credentials is None:
            return
        try:
            text = _read(self.credentials)
            token = USER_TOKEN.search(text)
            if token is None or not re.search(r"BEGIN USER NKEY SEED-+\nSU\w+\n", text):
                raise ValueError("it has no login")
            self.token = json.loads(base64.urlsafe_b64decode(token[1]))
        except (OSError, ValueError) as error:
            what = f"the credentials file {self.credentials} cannot be used ({reason_of(error)})"
            raise ValueError(f'{what}: give one as "nsc generate creds" writes it') from None
        self._text = text
        self.authorities = "\n".join(CERTIFICATE.findall(text)) or self.authorities


def _read(path: str | Path) -> str:
    return Path(path).read_text(errors="replace")


def _certificates(path: str | Path) -> str:
    if found := CERTIFICATE.findall(_read(path)):
        return "\n".join(found)
    raise ValueError("there is no certificate in PEM format")


def _refuse_passphrase() -> NoReturn:
    """OpenSSL would ask for it on the terminal."""
    raise ValueError("the key has a passphrase")
