using System.Globalization;

namespace RaftKv.Server;

/// <summary>The end of the first certificate that a node needs.</summary>
/// <param name="File">The file that has the certificate.</param>
/// <param name="At">When it expires.</param>
internal sealed record CertificateExpiry(string File, DateTimeOffset At)
{
    private const string Remedy = "replace the file, which needs no restart";

    private static readonly TimeSpan _notice = TimeSpan.FromDays(30);

    /// <summary>When the certificate's life began.</summary>
    public DateTimeOffset From { get; init; }

    /// <summary>The shortest time of warnings, however short the life is.</summary>
    public TimeSpan LeastNotice { get; init; }

    /// <summary>When the warnings begin. A short-lived certificate gets a quarter of its life.</summary>
    public DateTimeOffset Due => At - new TimeSpan(Math.Clamp((At - From).Ticks / 4, LeastNotice.Ticks, _notice.Ticks));

    private string Date => At.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);

    /// <summary>The first to expire among those that are due, or else among all.</summary>
    public static CertificateExpiry? MostUrgent(IEnumerable<CertificateExpiry> all, DateTimeOffset now) =>
        all.MinBy(expiry => (now < expiry.Due, expiry.At));

    /// <summary>Says that the certificate has expired; <see langword="null"/> while it is valid.</summary>
    public string? Fault(DateTimeOffset now) =>
        now <= At ? null : $"a certificate in {File} expired at {Date}, so new connections fail; {Remedy}";

    /// <summary>Says that the certificate expires soon. The text changes once a day.</summary>
    public string? Warning(DateTimeOffset now) => now > At || now < Due ? null : string.Create(
        CultureInfo.InvariantCulture,
        $"a certificate in {File} expires within {(At - now).Days + 1} d, at {Date}; {Remedy}");
}
