namespace RaftKv.Sim.World;

/// <summary>Cuts a stream of bytes at random places, as TCP may do.</summary>
internal sealed class ByteCutter(IDecisions decisions)
{
    private byte[] _bytes = new byte[512];
    private int _start;
    private int _end;

    public bool IsEmpty => _start == _end;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        var length = _end - _start;
        if (_end + bytes.Length > _bytes.Length)
        {
            var target = length + bytes.Length > _bytes.Length ? new byte[2 * (length + bytes.Length)] : _bytes;
            _bytes.AsSpan(_start, length).CopyTo(target);
            (_bytes, _start, _end) = (target, 0, length);
        }

        bytes.CopyTo(_bytes.AsSpan(_end));
        _end += bytes.Length;
    }

    /// <summary>
    /// Takes all bytes, the bytes up to a random cut, or none. Then they arrive together with the next ones.
    /// </summary>
    public ReadOnlySpan<byte> TakePiece() => decisions.Choose("piece", 8) switch
    {
        0 => [],
        1 or 2 => Take(1 + decisions.Choose("cut", _end - _start)),
        _ => TakeRest(),
    };

    public ReadOnlySpan<byte> TakeRest() => Take(_end - _start);

    private ReadOnlySpan<byte> Take(int length)
    {
        var piece = _bytes.AsSpan(_start, length);
        _start += length;
        return piece;
    }
}
