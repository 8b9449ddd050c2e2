# A handler for aiosmtpd. It refuses gone@ permanently and full@ temporarily, and accepts one login.
import base64
import hmac

from aiosmtpd.handlers import Mailbox
from aiosmtpd.smtp import AuthResult


class Handler(Mailbox):
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("gone@"):
            return "550 5.1.1 User unknown"
        if address.startswith("full@"):
            return "452 4.2.2 Mailbox full"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_EHLO(self, server, session, envelope, hostname, responses):
        session.host_name = hostname
        server._authenticator = lambda server, session, envelope, mechanism, data: AuthResult(
            success=(data.login, data.password) == (b"ops", b"pa ss"), handled=False
        )
        if hostname == "login.example":  # as Microsoft's servers answer
            server._auth_methods.pop("PLAIN", None)
            return [line.replace(" PLAIN", "") for line in responses]
        return responses

    async def auth_CRAM__MD5(self, server, args):
        answer = await server.challenge_auth("<1@example.org>")
        return AuthResult(success=answer.decode() == "ops " + hmac.new(b"pa ss", b"<1@example.org>", "md5").hexdigest(), handled=False)

    async def auth_XOAUTH2(self, server, args):
        return AuthResult(success=base64.b64decode(args[1]) == b"user=ops\1auth=Bearer token\1\1", handled=False)
