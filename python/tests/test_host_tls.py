"""The host with encrypted connections."""

import datetime
import ipaddress

import pytest
from conftest import Jobs, free_addresses
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import raftcore as raft


def write_certificate(path, issuer=None):
    """Write a certificate and its key: for a CA if `issuer` is None, and otherwise for a host on
    127.0.0.1, signed by `issuer`."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, path.name)])
    issuer_name, issuer_key = issuer or (name, key)
    address = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
    today = datetime.datetime.now(datetime.UTC)
    certificate = (
        x509.CertificateBuilder(issuer_name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(today - datetime.timedelta(days=1))
        .not_valid_after(today + datetime.timedelta(days=1))
        .add_extension(x509.BasicConstraints(ca=issuer is None, path_length=None), critical=True)
        .add_extension(x509.SubjectAlternativeName([address]), critical=False)
        .sign(issuer_key, hashes.SHA256())
    )
    path.with_suffix(".pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    path.with_suffix(".key").write_bytes(
        key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
    )
    return name, key


def files(folder, name):
    return raft.Tls(folder / "authority.pem", folder / f"{name}.pem", folder / f"{name}.key")


def test_hosts_with_certificates_of_one_authority_form_a_group(tmp_path):
    authority = write_certificate(tmp_path / "authority")
    write_certificate(tmp_path / "host", authority)
    (tmp_path / "other").mkdir()
    write_certificate(tmp_path / "other/host", write_certificate(tmp_path / "other/authority"))
    members = free_addresses(3)

    def start(id, folder=tmp_path):
        tls = files(folder, "host")
        options = {"tls": tls, "election_timeout": 0.5}
        host = raft.Host(tmp_path / str(id), id=id, members=members, **options)
        return host, host.group(Jobs())

    (one, first), (two, second), (three, third) = (
        start(1),
        start(2),
        start(3, tmp_path / "other"),
    )
    with one, two:
        with three, pytest.raises(raft.NotAccepted):
            third.propose("from a stranger", timeout=2)
        with start(3)[0]:
            assert first.propose("a") == 1
            assert second.read(lambda jobs: jobs.jobs) == ["a"]


def test_the_metrics_report_when_the_certificates_expire(tmp_path):
    write_certificate(tmp_path / "host", write_certificate(tmp_path / "authority"))
    alone = {"id": 1, "members": {1: "127.0.0.1:0"}}
    with raft.Host(tmp_path / "1", tls=files(tmp_path, "host"), **alone) as host:
        values = host.metric_values()
    assert 0.5 < values.certificate_days < 1.5
    assert 0.5 < values.authority_days < 1.5
    with raft.Host(tmp_path / "1", **alone) as host:
        assert host.metric_values().certificate_days is None


def test_the_error_names_a_missing_tls_file(tmp_path):
    with pytest.raises(raft.UsageError, match=r"authority\.pem"):
        raft.Host(tmp_path / "1", id=1, members={1: "127.0.0.1:0"}, tls=files(tmp_path, "missing"))
