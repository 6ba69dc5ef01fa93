using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Hosting.Sockets;

/// <summary>The result of checking a certificate against the CA files.</summary>
/// <param name="Path">The certificate and its issuers up to the nearest anchor; empty if there is no anchor.</param>
/// <param name="IsMember">Whether that anchor is a CA of the nodes.</param>
/// <param name="Problem">Why the certificate is refused; <see langword="null"/> if it is valid.</param>
internal sealed record TrustVerdict(IReadOnlyList<X509Certificate2> Path, bool IsMember, string? Problem)
{
    /// <summary>Whether the problem is that a certificate on the path has expired.</summary>
    public bool HasExpired { get; init; }
}

/// <summary>
/// The certificates in the CA files. Each is a trust anchor, whether it is a root or an intermediate CA. The nearest
/// issuer that is in one of the files decides whether a peer is a member or a client.
/// </summary>
/// <param name="members">The CAs of the nodes.</param>
/// <param name="clients">The CAs of the clients; empty if they need no certificate.</param>
internal sealed class TrustAnchors(X509Certificate2Collection members, X509Certificate2Collection clients)
{
    /// <summary>The runtime trusts only roots, so it reports one of these for an anchor that is no root.</summary>
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Bounds the work that a stranger's certificates can cause.</summary>
    private const int MostRetries = 8;

    private readonly X509Certificate2[] _all = [.. members, .. clients];

    private readonly HashSet<(bool, string)> _ids =
        [.. members.Select(each => IdOf(each, isOfMembers: true)), .. clients.Select(each => IdOf(each, false))];

    /// <summary>The CAs of the clients.</summary>
    public IReadOnlyList<X509Certificate2> Clients { get; } = [.. clients];

    /// <summary>A CA that is in both files; <see langword="null"/> if there is none.</summary>
    public X509Certificate2? Shared => clients.FirstOrDefault(client => members.Any(each => HaveOneKey(each, client)));

    /// <summary>Identifies an anchor by its file and its key, which a renewed edition keeps.</summary>
    public static (bool IsOfMembers, string Key) IdOf(X509Certificate2 anchor, bool isOfMembers) =>
        (isOfMembers, anchor.GetPublicKeyString());

    /// <summary>Whether a certificate is a root. One that a namesake has signed names another key.</summary>
    public static bool IsSelfSigned(X509Certificate2 certificate)
    {
        var own = certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault();
        var signer = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault();
        return certificate.Subject == certificate.Issuer
            && (own is null || signer?.KeyIdentifier is not { } key
                || key.Span.SequenceEqual(own.SubjectKeyIdentifierBytes.Span));
    }

    /// <summary>Whether the files have an anchor with an <see cref="IdOf">id</see>.</summary>
    public bool Contains((bool IsOfMembers, string Key) id) => _ids.Contains(id);

    /// <summary>Creates the rules for building one chain.</summary>
    /// <param name="only">The one anchor to trust; <see langword="null"/>: all.</param>
    public X509ChainPolicy CreatePolicy(X509Certificate2? only = null)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            // A stranger's certificate can name any address to load further certificates from.
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(only is null ? _all : [only]);
        return policy;
    }

    /// <summary>Judges a certificate by its chain, which was built with <see cref="CreatePolicy"/>.</summary>
    /// <remarks>
    /// The runtime tries one issuer of each name, where etcd tries all. So after a failure, each anchor is tried alone.
    /// The nearest issuer in either file still decides who is a member.
    /// </remarks>
    /// <param name="certificate">The certificate.</param>
    /// <param name="chain">Its chain, with the certificates that came with it.</param>
    /// <param name="usage">The extended key usage that it needs; <see langword="null"/>: none.</param>
    public TrustVerdict Judge(X509Certificate2 certificate, X509Chain chain, string? usage = null)
    {
        PreferAnchors(certificate, chain);
        var first = JudgeChain(certificate, chain);
        if (first.Problem is null)
            return first;
        X509Certificate2[] sent =
            [.. chain.ChainPolicy.ExtraStore.Where(each => each.NotAfter > DateTime.Now && !IsSelfSigned(each))];
        var issuers = sent.Append(certificate).Select(each => each.Issuer).Append(certificate.Subject)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var anchor in _all.Where(anchor => issuers.Contains(anchor.Subject)).Take(MostRetries))
        {
            using var other = new X509Chain { ChainPolicy = CreatePolicy(anchor) };
            other.ChainPolicy.ExtraStore.AddRange(sent);
            other.Build(certificate);
            var verdict = JudgeChain(certificate, other);
            // The runtime's own check of the usage does not know anyExtendedKeyUsage.
            if (verdict.Problem is null
                && verdict.Path.All(each => usage is null || CertificateFit.Permits(each, usage)))
                return verdict;
        }

        return first;
    }

    private TrustVerdict JudgeChain(X509Certificate2 certificate, X509Chain chain)
    {
        X509ChainElement[] elements = [.. chain.ChainElements];
        // By key, so that another edition of the clients' CA cannot lead past it to a root of the nodes.
        var nearest = Array.FindIndex(elements, element => HasKeyOfAnchor(element.Certificate));
        if (nearest < 0 || !IsAmong(_all, elements[nearest].Certificate))
            return new TrustVerdict([], false, $"its issuer ({certificate.Issuer}) is not among the trusted CAs");

        X509Certificate2[] path = [.. elements[..(nearest + 1)].Select(element => element.Certificate)];
        var ofElements = elements.SelectMany(element => element.ChainElementStatus).Select(status => status.Status);
        X509ChainStatus[] faults =
        [
            .. elements[..nearest].SelectMany(element => element.ChainElementStatus),
            .. elements[nearest].ChainElementStatus.Where(status => (status.Status & ~NoRoot) != 0),
            .. chain.ChainStatus.ExceptBy(ofElements, status => status.Status),
        ];
        var verdict = new TrustVerdict(path, IsAmong(members, path[^1]), null);
        return faults.Length == 0 ? verdict : Refuse(verdict, faults);
    }

    private static TrustVerdict Refuse(TrustVerdict verdict, X509ChainStatus[] faults)
    {
        if (verdict.Path.FirstOrDefault(each => each.NotAfter.ToUniversalTime() < DateTime.UtcNow) is { } old)
        {
            var which = ReferenceEquals(old, verdict.Path[0]) ? "it" : $"its issuer ({old.Subject})";
            return verdict with { Problem = $"{which} has expired", HasExpired = true };
        }

        var reasons = faults.Select(status => status.StatusInformation.Trim().TrimEnd('.')).Distinct();
        return verdict with { Problem = string.Join(", ", reasons) };
    }

    private static bool HaveOneKey(X509Certificate2 left, X509Certificate2 right) =>
        left.GetPublicKey().AsSpan().SequenceEqual(right.GetPublicKey());

    private static bool IsAmong(IEnumerable<X509Certificate2> certificates, X509Certificate2 certificate) =>
        certificates.Any(each => each.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private bool HasKeyOfAnchor(X509Certificate2 certificate) => _all.Any(anchor => HaveOneKey(anchor, certificate));

    /// <summary>Builds the chain again if the peer has sent another edition of an anchor, such as a renewal.</summary>
    private void PreferAnchors(X509Certificate2 certificate, X509Chain chain)
    {
        var sent = chain.ChainPolicy.ExtraStore;
        X509Certificate2[] editions = [.. sent.Where(each => HasKeyOfAnchor(each) && !IsAmong(_all, each))];
        if (editions.Length == 0)
            return;
        sent.RemoveRange(editions);
        chain.Build(certificate);
    }
}
