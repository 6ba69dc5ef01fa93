using RaftKv.Classes;

namespace Samples.Version2;

[ClassVersion(2)]
public sealed class Bookings
{
    private readonly Dictionary<int, Ticket> _bySeat = [];
    private long _sold;

    public Ticket Book(int seat, string guest)
    {
        if (_bySeat.TryGetValue(seat, out var taken))
            throw new CommandRefusedException($"seat {seat} belongs to {taken.Guest}");
        if (Replicated.Version >= 2 && _bySeat.Values.Count(ticket => ticket.Guest == guest) >= 2)
            throw new CommandRefusedException($"{guest} already has two seats");
        _sold++;
        _bySeat[seat] = new Ticket(_sold, seat, guest);
        return _bySeat[seat];
    }

    public bool Cancel(int seat) => _bySeat.Remove(seat);

    [Query]
    public Ticket[] Tickets() => [.. _bySeat.Values.OrderBy(ticket => ticket.Seat)];
}
