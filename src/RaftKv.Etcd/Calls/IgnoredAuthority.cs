using System.Text;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Reads the header <c>:authority</c> of HTTP/2 as empty. etcd ignores it, and the Go client of etcd 3.4 puts a whole
/// URL there when it dials one member, as for <c>endpoint status</c>. Kestrel resets a stream whose authority is no
/// host, and has no option against that.
/// </summary>
internal sealed class IgnoredAuthority : Encoding
{
    private static readonly IgnoredAuthority _instance = new();

    /// <summary>The encoding of a request's header; <see langword="null"/>: Kestrel's own.</summary>
    public static Encoding? Select(string header) => header == ":authority" ? _instance : null;

    public override int GetCharCount(byte[] bytes, int index, int count) => 0;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) => 0;

    public override int GetMaxCharCount(int byteCount) => 0;

    public override int GetByteCount(char[] chars, int index, int count) => 0;

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) => 0;

    public override int GetMaxByteCount(int charCount) => 0;
}
