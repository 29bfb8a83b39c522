"""Why an attempt to connect failed, and what to tell the user, in the words of failures.ts."""

import os
import re
import ssl
from enum import IntEnum, auto

# Codes of OpenSSL's check of a certificate.
NOT_YET_VALID, EXPIRED = 9, 10
UNTRUSTED = (2, 18, 19, 20, 21)
WRONG_NAME = (62, 64)


class Stage(IntEnum):
    """How far an attempt came. The failure of a later stage says more."""

    UNREACHABLE = auto()
    NO_GREETING = auto()
    NO_LOGIN = auto()
    REFUSED = auto()


class AttemptError(Exception):
    def __init__(self, stage: Stage, why: str, verify_code: int | None = None) -> None:
        super().__init__(why)
        self.stage = stage
        self.why = why
        self.verify_code = verify_code

    @property
    def may_be_busy(self) -> bool:
        return self.stage in (Stage.NO_GREETING, Stage.NO_LOGIN)

    @property
    def may_be_reload(self) -> bool:
        """A broker that reloads refuses the clients that have not sent their login yet."""
        signs = "authorization violation|bad record mac|wrong version number"
        signs += "|packet length too long|record layer failure"
        return re.search(signs, self.why, re.IGNORECASE) is not None

    def explain(self, at: str, *, is_secured: bool) -> str:
        """`is_secured`: whether the login is of a cluster that somebody has set up."""
        match self.stage:
            case Stage.UNREACHABLE if is_secured:
                what = f"no NATS server answers at {at}"
                advice = "check that the servers run, and that no firewall is in the way. "
                advice += "If they have new addresses, put one into MESETA_NATS_URL"
            case Stage.UNREACHABLE:
                what = f"no NATS server answers at {at}"
                advice = 'start one with "nats-server", or give the address of one that runs'
            case Stage.NO_GREETING:
                what = f"the port at {at} is open, but sends no NATS greeting"
                advice = "check the port, and whether the server is overloaded"
            case Stage.NO_LOGIN:
                what = f"the NATS server at {at} answers, but did not complete the login"
                advice = "see its log"
            case Stage.REFUSED:
                what, advice = f"the NATS server at {at} refused the connection", self._advice()
                is_refused_login = "authorization violation" in self.why.lower()
                if is_refused_login and not is_secured and "127.0.0.1" in at:
                    advice += '. The broker of "meseta up" admits only the user who started it, '
                    advice += "and tasks with a login"
        return f"{what} ({self.why}): {advice}"

    def _advice(self) -> str:
        if re.search(
            "client certificate|alert (bad cert|cert|unknown ca|handshake fail)", self.why
        ):
            variables = "MESETA_NATS_CERT and MESETA_NATS_KEY"
            return f"give a client certificate that it trusts, with {variables}"
        if self.verify_code == NOT_YET_VALID:
            return "check the clock of this host"
        if self.verify_code == EXPIRED:
            return "renew the server's certificate, or check the clock of this host"
        if self.verify_code in UNTRUSTED:
            return "give the authority that signed the server's certificate, with MESETA_NATS_CA"
        if re.search("maximum.*connections", self.why, re.IGNORECASE):
            return "raise the limit in its configuration"
        return "check the credentials and the TLS settings"


def failure_of(error: Exception, stage: Stage) -> AttemptError:
    """`stage` is for the errors of a broker that falls silent or hangs up."""
    match error:
        case AttemptError():
            return error
        case ssl.SSLCertVerificationError():
            return AttemptError(Stage.REFUSED, error.verify_message, error.verify_code)
        case TimeoutError():
            return AttemptError(stage, "it was silent")
        case OSError() if stage is Stage.UNREACHABLE:
            return AttemptError(stage, reason_of(error))
        case ConnectionError() | ssl.SSLEOFError():
            return AttemptError(stage, "it hung up")
    why = reason_of(error).removeprefix("nats: ").strip("'")
    return AttemptError(stage if "timeout" in why.lower() else Stage.REFUSED, why)


def reason_of(error: Exception) -> str:
    """OpenSSL's messages have its source lines in them, and those of asyncio hide the cause."""
    if isinstance(error, ssl.SSLError):
        return (getattr(error, "reason", None) or str(error)).lower().replace("_", " ")
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno) if error.errno > 0 else str(error.strerror)
    return str(error)
