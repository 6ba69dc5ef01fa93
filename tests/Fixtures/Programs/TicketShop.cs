namespace RaftKv.Programs;

/// <summary>
/// Sells one ticket after another to two buyers. Looking for a ticket and taking it are two steps, so both buyers can
/// get the same one if their threads change places in between.
/// </summary>
internal static class TicketShop
{
    private static int _left;

    public static int Run()
    {
        for (var ticket = 0; ticket < 100; ticket++)
        {
            _left = 1;
            Thread[] buyers = [new(Buy), new(Buy)];
            foreach (var buyer in buyers)
                buyer.Start();
            foreach (var buyer in buyers)
                buyer.Join();
            if (_left < 0)
                throw new InvalidOperationException($"ticket {ticket} was sold twice");
        }

        return 0;
    }

    private static void Buy()
    {
        if (Volatile.Read(ref _left) > 0)
            Interlocked.Decrement(ref _left);
    }
}
