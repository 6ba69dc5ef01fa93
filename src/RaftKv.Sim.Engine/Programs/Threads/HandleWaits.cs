namespace RaftKv.Sim.Programs;

/// <summary>
/// The threads that wait for events, semaphores and mutexes. The real handles keep their state. Only waiting for them
/// is simulated.
/// </summary>
internal static class HandleWaits
{
    private const int TimedOut = 258;

    private static readonly List<Request> _requests = [];

    /// <summary>The runtime's own wait.</summary>
    public delegate int RealWait(ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds);

    public static int WaitFor(
        ReadOnlySpan<nint> handles, bool waitsForAll, int milliseconds, RealWait wait, bool isInterruptible = true)
    {
        using var outside = HookTable.Leave();
        var process = ProgramProcess.Current;
        if (isInterruptible)
            process.Threads.Current.ThrowIfInterrupted();
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        var result = wait(handles, waitsForAll, 0);
        while (result == TimedOut && process.NowTicks < deadline)
        {
            var waiter = new Waiter(process, WaitReason.Handle) { IsInterruptible = isInterruptible };
            var request = new Request(handles.ToArray(), waitsForAll, wait, waiter);
            _requests.Add(request);
            try
            {
                waiter.Wait(milliseconds < 0 ? -1 : deadline - process.NowTicks);
            }
            finally
            {
                _requests.Remove(request);
            }

            result = request.Result == TimedOut ? wait(handles, waitsForAll, 0) : request.Result;
        }

        return result;
    }

    /// <summary>Gives a new signal to the threads that wait for it, before a reset or a newcomer can take it.</summary>
    public static void Offer(nint handle)
    {
        foreach (var request in _requests)
        {
            if (!request.Handles.Contains(handle) || request.Waiter.IsOver || request.Waiter.Process.HasEnded)
                continue;
            if (request.TryTake())
                request.Waiter.Wake();
            else if (!request.WaitsForAll)
                return; // The signal is used up.
        }
    }

    /// <summary>Called after the end of a thread. Only the runtime knows which mutexes it has held.</summary>
    public static void OfferAbandoned(ProgramProcess process)
    {
        var waiting = _requests.Where(request => request.Waiter.Process == process);
        foreach (var handle in waiting.SelectMany(request => request.Handles).Distinct())
            Offer(handle);
    }

    /// <summary>Forgets everybody who waited in a world that has ended.</summary>
    public static void Reset() => _requests.Clear();

    private sealed class Request(nint[] handles, bool waitsForAll, RealWait wait, Waiter waiter)
    {
        public nint[] Handles => handles;
        public bool WaitsForAll => waitsForAll;
        public Waiter Waiter => waiter;
        public int Result { get; private set; } = TimedOut;

        /// <summary>The blocked thread itself must try, because a mutex belongs to the thread that takes it.</summary>
        public bool TryTake()
        {
            Result = waiter.Carrier.Ask(() => wait(handles, waitsForAll, 0));
            return Result != TimedOut;
        }
    }
}
