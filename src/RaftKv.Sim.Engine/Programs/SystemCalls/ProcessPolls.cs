using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The <c>epoll</c> and <c>eventfd</c> descriptors of a process, for programs that wait for their sockets themselves.
/// </summary>
internal sealed class ProcessPolls(ProgramProcess process)
{
    /// <summary>Like a process with some open files: the system gives out the lowest free number.</summary>
    private const int FirstEvent = 100;

    private readonly Dictionary<int, Dictionary<int, Interest>> _polls = [];
    private readonly Dictionary<int, bool> _events = [];
    private readonly List<Waiter> _waiters = [];

    public int Create()
    {
        var descriptor = (int)process.NextDescriptor();
        _polls.Add(descriptor, []);
        return descriptor;
    }

    public int CreateEvent()
    {
        var descriptor = FirstEvent;
        while (_events.ContainsKey(descriptor))
            descriptor++;
        _events.Add(descriptor, false);
        return descriptor;
    }

    public bool IsEvent(int descriptor) => _events.ContainsKey(descriptor);

    public bool Close(int descriptor) => _polls.Remove(descriptor) || _events.Remove(descriptor);

    /// <summary>Signals an event.</summary>
    public void Signal(int descriptor)
    {
        _events[descriptor] = true;
        Changed();
    }

    /// <summary>Adds, changes (a value) or removes (null) what a poll watches a descriptor for.</summary>
    public int Watch(int poll, int descriptor, Interest? interest)
    {
        if (!_polls.TryGetValue(poll, out var interests))
            return SystemError.Set(SystemError.BadDescriptor);
        if (interest is { } wanted)
            interests[descriptor] = wanted;
        else
            interests.Remove(descriptor);
        Changed();
        return 0;
    }

    /// <summary>Waits until at least one watched descriptor is ready.</summary>
    /// <returns>The number of ready descriptors; 0 after the time-out.</returns>
    public int Wait(int poll, Span<Interest> ready, int milliseconds)
    {
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        while (true)
        {
            var count = Collect(_polls[poll], ready);
            if (count > 0 || process.NowTicks >= deadline)
                return count;
            var waiter = new Waiter(process);
            _waiters.Add(waiter);
            waiter.Wait(milliseconds < 0 ? -1 : deadline - process.NowTicks);
            _waiters.Remove(waiter);
        }
    }

    /// <summary>Wakes the waiting threads, which look again, because a socket or an event has changed.</summary>
    public void Changed()
    {
        foreach (var waiter in _waiters)
            waiter.Wake();
    }

    private int Collect(Dictionary<int, Interest> interests, Span<Interest> ready)
    {
        const int Input = 1;
        const int Output = 4;
        var count = 0;
        foreach (var (descriptor, interest) in interests)
        {
            var state = process.Sockets.Find(descriptor) is { } socket
                ? (socket.IsReadable ? Input : 0) | (socket.IsWritable ? Output : 0)
                : _events.GetValueOrDefault(descriptor) ? Input : 0;
            if ((state & interest.Events) == 0 || count == ready.Length)
                continue;
            if (_events.ContainsKey(descriptor))
                _events[descriptor] = false; // each signal is reported once
            ready[count++] = interest with { Events = state & interest.Events };
        }

        return count;
    }
}

/// <summary>The kernel's <c>struct epoll_event</c> on x86-64.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal record struct Interest(int Events, long Data);
