using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// The correlation numbers on one connection. A server requires that they ascend. So a request that a later one has
/// overtaken travels under a new number, while its call keeps the old one.
/// </summary>
/// <param name="takeNext">Returns a number above all that the channel has used.</param>
internal sealed class WireNumbers(Func<ulong> takeNext)
{
    private readonly Dictionary<ulong, ulong> _numberOfCall = [];
    private readonly Dictionary<ulong, ulong> _callOfNumber = [];

    /// <summary>The number of the last request that was sent.</summary>
    public ulong Last { get; private set; }

    public ulong NumberOf(ulong call) => _numberOfCall.GetValueOrDefault(call, call);

    public ulong CallOf(ulong number) => _callOfNumber.GetValueOrDefault(number, number);

    /// <summary>Gives an unsent request a new number if it needs one.</summary>
    public void Renumber(Span<byte> frame)
    {
        var request = Frame.Peek(frame);
        if (request.Correlation <= Last)
            Frame.Seal(frame, request.Kind, request.Route, takeNext());
    }

    public void Sent(ulong call, ReadOnlySpan<byte> frame)
    {
        Last = Frame.Peek(frame).Correlation;
        if (Last == call)
            return;
        _numberOfCall.Add(call, Last);
        _callOfNumber.Add(Last, call);
    }

    public void Forget(ulong call)
    {
        if (_numberOfCall.Remove(call, out var number))
            _callOfNumber.Remove(number);
    }
}
