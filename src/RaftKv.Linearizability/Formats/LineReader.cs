using System.Text;

namespace RaftKv.Linearizability.Formats;

/// <summary>Reads the lines of a file as UTF-8, counts them, and keeps a position in the current one.</summary>
internal sealed class LineReader(Stream content, string file)
{
    public const int LineMax = 1 << 28;
    public const int End = -1;

    private const int ChunkChars = 4096;

    // The decoder puts this in place of invalid bytes. An exception would not tell their line.
    private const string Invalid = "\uFFFE\u001A";

    private static readonly byte[] _invalid = Encoding.UTF8.GetBytes(Invalid);

    private readonly char[] _chunk = new char[ChunkChars];
    private readonly Encoder _encoder = Encoding.UTF8.GetEncoder();
    private byte[] _buffer = new byte[16 * 1024];
    private StreamReader? _text;
    private int _at;
    private int _lineEnd;
    private int _nextLine;
    private int _filled;
    private bool _isDrained;

    /// <summary>The number of the current line, from 1.</summary>
    public int Line { get; private set; }

    /// <summary>The current line from the position on.</summary>
    public ReadOnlySpan<byte> Rest => _buffer.AsSpan(_at, _lineEnd - _at);

    /// <summary>The byte at the position, or <see cref="End"/> at the end of the line.</summary>
    public int Peek => _at < _lineEnd ? _buffer[_at] : End;

    public void Skip(int bytes = 1) => _at += bytes;

    /// <summary>Goes to the next line. Returns false at the end of the file.</summary>
    public bool Next()
    {
        var length = 0;
        while (true)
        {
            var unseen = _buffer.AsSpan(_nextLine + length, _filled - _nextLine - length);
            var found = unseen.IndexOfAny((byte)'\n', (byte)'\r');
            length += found < 0 ? unseen.Length : found;
            if (length > LineMax)
                throw Malformed($"the line is longer than {LineMax >> 20} MiB", Line + 1);

            // A CR at the end of the buffer may be the first half of CRLF.
            if (_isDrained || (found >= 0 && unseen[found..] is not [(byte)'\r']))
                break;
            Fill();
        }

        (_at, _lineEnd) = (_nextLine, _nextLine + length);
        if (_at == _filled)
            return false;
        Line++;
        _nextLine = Math.Min(_filled, _lineEnd + (_buffer.AsSpan(_lineEnd.._filled).StartsWith("\r\n"u8) ? 2 : 1));
        if (Rest.IndexOf(_invalid) >= 0)
            throw Malformed(_text!.CurrentEncoding is UTF8Encoding ? "not UTF-8" : "the UTF-16 or UTF-32 is damaged");
        // A power loss leaves zeros at the end, and a reader of logs would skip them. A text in EDN may have one.
        return Rest is [0, ..] or [.., 0] ? throw Malformed("zero bytes: the file is damaged or not UTF-8") : true;
    }

    public MalformedHistoryException Malformed(string reason, int? line = null) =>
        new(file, line ?? Math.Max(Line, 1), reason);

    private void Fill()
    {
        var kept = _buffer.AsSpan(_nextLine.._filled);
        var room = Encoding.UTF8.GetMaxByteCount(ChunkChars);
        if (_nextLine > 0)
            kept.CopyTo(_buffer);
        if (kept.Length + room > _buffer.Length)
            Array.Resize(ref _buffer, (int)Math.Min(4L * _buffer.Length, LineMax + 1 + room));
        (_nextLine, _filled) = (0, kept.Length);
        try
        {
            _text ??= Content.OpenText(content, new DecoderReplacementFallback(Invalid), 4 * ChunkChars);
            var read = _text.Read(_chunk);
            _isDrained = read == 0;
            _filled += _encoder.GetBytes(_chunk.AsSpan(..read), _buffer.AsSpan(_filled), flush: _isDrained);
        }
        catch (InvalidDataException exception)
        {
            throw Malformed(exception.Message, Line + 1);
        }
    }
}
