using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Renewals near the ends of an authority's ten years.</summary>
public sealed class CertificateDirectoryTests
{
    [Theory]
    [InlineData(-2)]
    [InlineData(3651)]
    public void An_authority_that_is_not_valid_is_named(int ageDays)
    {
        using var certificates = new TestCertificates(ageDays: 0);
        var later = new FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(ageDays));

        Fails.With<UsageException>(
            "ca.crt is valid from", () => new CertificateDirectory(certificates.Set.FullPath, later).Create(["a"], []));
    }

    [Fact]
    public void A_certificate_of_the_last_year_ends_with_its_authority()
    {
        using var certificates = new TestCertificates(ageDays: 3600);
        var today = new CertificateDirectory(certificates.Set.FullPath);

        today.Create(["a"], []);

        using var authority = X509Certificate2.CreateFromPem(File.ReadAllText(today.ForNodes.CaFile));
        using var issued = X509Certificate2.CreateFromPem(File.ReadAllText(today.ForNodes.CertFile));
        Assert.Equal(authority.NotAfter, issued.NotAfter);
        Assert.Contains("node.crt ends on", Assert.Single(today.Warnings));
    }
}
