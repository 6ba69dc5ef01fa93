using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftKv.Rpc;

/// <summary>
/// Reads the name under which a certificate logs in. The runtime's "simple name" will not do: without a common name, it
/// is another part of the subject, or an alternative name.
/// </summary>
internal static class CommonName
{
    private const string Oid = "2.5.4.3";

    /// <summary>The last common name of the subject, as in etcd.</summary>
    /// <returns><see langword="null"/> if there is none that a user could have.</returns>
    public static string? Of(X509Certificate2 certificate) => Of(certificate.SubjectName);

    /// <inheritdoc cref="Of(X509Certificate2)"/>
    public static string? Of(X500DistinguishedName subject)
    {
        try
        {
            var name = FindLast(subject.RawData);
            return string.IsNullOrEmpty(name) || name.Any(char.IsControl) ? null : name;
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    /// <summary>The runtime cannot read a part of a name that has several attributes, such as CN=a+OU=b.</summary>
    private static string? FindLast(byte[] subject)
    {
        string? name = null;
        var parts = new AsnReader(subject, AsnEncodingRules.BER).ReadSequence();
        while (parts.HasData)
        {
            var attributes = parts.ReadSetOf();
            while (attributes.HasData)
            {
                var attribute = attributes.ReadSequence();
                if (attribute.ReadObjectIdentifier() == Oid)
                    name = ReadText(attribute);
            }
        }

        return name;
    }

    private static string? ReadText(AsnReader attribute)
    {
        var type = (UniversalTagNumber)attribute.PeekTag().TagValue;
        // Some authorities put '*' or '_' into a printable string, which the strict reader refuses.
        if (type == UniversalTagNumber.PrintableString)
            return Encoding.Latin1.GetString(attribute.PeekContentBytes().Span);
        var isText = type is UniversalTagNumber.UTF8String or UniversalTagNumber.IA5String
            or UniversalTagNumber.T61String or UniversalTagNumber.BMPString;
        return isText ? attribute.ReadCharacterString(type) : null;
    }
}
