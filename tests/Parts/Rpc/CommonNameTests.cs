using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>A certificate logs in under its common name, and under nothing else.</summary>
public sealed class CommonNameTests
{
    private const string Name = "2.5.4.3";
    private const string Unit = "2.5.4.11";

    [Theory]
    [InlineData("CN=alice, OU=root, O=shop", "alice")]
    [InlineData("O=shop, CN=Jürgen", "Jürgen")]
    [InlineData("CN=\"a, CN=root\"", "a, CN=root")]
    [InlineData("OU=root, O=shop, C=DE", null)]
    [InlineData("O=root, C=DE", null)]
    [InlineData("L=root", null)]
    [InlineData("", null)]
    public void Other_parts_of_the_subject_and_alternative_names_do_not_count(string subject, string? expected) =>
        Assert.Equal(expected, NameIn(new X500DistinguishedName(subject)));

    [Fact]
    public void The_last_of_two_names_counts_as_in_etcd() =>
        Assert.Equal("alice", NameIn(Subject([(Name, "root")], [(Name, "alice")])));

    [Fact]
    public void A_name_may_share_its_part_with_another_attribute() =>
        Assert.Equal("alice", NameIn(Subject([(Unit, "root"), (Name, "alice")])));

    [Theory]
    [InlineData("root\0.example")]
    [InlineData("who\n")]
    public void A_name_with_a_control_character_is_no_user(string name) => Assert.Null(NameIn(Subject([(Name, name)])));

    private static X500DistinguishedName Subject(params (string Oid, string Text)[][] parts)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var part in parts)
            {
                using var set = writer.PushSetOf();
                foreach (var (oid, text) in part)
                {
                    using var attribute = writer.PushSequence();
                    writer.WriteObjectIdentifier(oid);
                    writer.WriteCharacterString(UniversalTagNumber.UTF8String, text);
                }
            }
        }

        return new X500DistinguishedName(writer.Encode());
    }

    private static string? NameIn(X500DistinguishedName subject)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        var alternatives = new SubjectAlternativeNameBuilder();
        alternatives.AddDnsName("root");
        request.CertificateExtensions.Add(alternatives.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        return CommonName.Of(certificate);
    }
}
