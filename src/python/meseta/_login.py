"""Where the cluster is, and how to log in: addresses, a credentials file and TLS."""

import base64
import json
import os
import re
import ssl
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from ._local import find_local_cluster, local_cluster_at
from ._messages import Document

BROKER_VARIABLES = ("URL", "CREDENTIALS", "CA", "CERT")


class Login:
    def __init__(
        self,
        servers: str | Sequence[str] | None,
        credentials: str | Path | None,
        cluster: str | None = None,
    ) -> None:
        # The login in the environment is meant for its brokers, and must not reach others.
        self._env = os.environ if servers is None else {}
        named = [self._env.get(f"MESETA_NATS_{key}") for key in BROKER_VARIABLES]
        if not any([servers, credentials, *named]) and (local := find_local_cluster(cluster)):
            servers, credentials = local["nats_url"], local.get("nats_credentials")
            cluster = local["cluster"]
        self.cluster = cluster or "meseta"
        self._was_local = False
        servers = servers or self._env.get("MESETA_NATS_URL") or "nats://127.0.0.1:4222"
        given = servers.split(",") if isinstance(servers, str) else servers
        texts = [text.strip() for text in given if text.strip()]
        self.servers = [text if "://" in text else f"nats://{text}" for text in texts]
        self._credentials = credentials or self._env.get("MESETA_NATS_CREDENTIALS")
        self.token: Document = {}
        """The claims of the last login, such as its name."""

    def options(self, server: str) -> dict[str, Any]:
        """The options of nats-py. Reads the files each time, because they may be replaced."""
        url = urlsplit(server)
        options: dict[str, Any] = {"servers": without_password(server)}
        address, local = local_cluster_at(server) or ("", None)
        # When that cluster has ended, another user may listen on its port.
        if local is None and self._was_local:
            raise ValueError('it does not belong to your "meseta up"')
        self._was_local = local is not None
        if local and "token" in local:
            options.update(servers=address, token=local["token"])
        elif url.password is not None:
            options.update(user=unquote(url.username or ""), password=unquote(url.password))
        elif url.username:
            options["token"] = unquote(url.username)
        authorities = ""
        if self._credentials:
            text = Path(self._credentials).read_text(errors="replace")
            token = re.search(r"BEGIN NATS USER JWT-+\n[\w-]+\.([\w-]+)\.", text)
            if token is None or "BEGIN USER NKEY SEED" not in text:
                raise ValueError(f"{self._credentials} is not a credentials file")
            self.token = json.loads(base64.urlsafe_b64decode(token[1]))
            options["user_credentials"] = str(self._credentials)
            authorities = "".join(text.partition("-----BEGIN CERTIFICATE-----")[1:])
        ca, cert, key = (self._env.get(f"MESETA_NATS_{name}") for name in ("CA", "CERT", "KEY"))
        if authorities or ca or cert:
            tls = options["tls"] = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            if authorities or ca:
                tls.load_verify_locations(cafile=ca or None, cadata=authorities or None)
            else:
                tls.load_default_certs()
            if cert:
                tls.load_cert_chain(cert, key or None)
        return options


def without_password(server: str) -> str:
    return re.sub(r"//.*@", "//", server)
