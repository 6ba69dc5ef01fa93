namespace RaftKv.Sim.Programs;

/// <summary>Answers programs that call functions of the C library directly. Their flags are those of Linux.</summary>
internal static unsafe class LibraryCalls
{
    public static int libc_open(byte* path, int flags)
    {
        using var outside = HookTable.Leave();
        var files = ProgramProcess.Current.Files;
        var name = FileCalls.Name(path);
        if (files.Tree.IsFolder(name))
            return (int)files.OpenFolder();
        var same = flags & 0x3; // the access mode; the other flags have other numbers than the runtime's
        return (int)files.Open(FileCalls.Text(path), same | Translate(flags, 0x40, 0x20) | Translate(flags, 0x80, 0x40)
            | Translate(flags, 0x200, 0x80) | Translate(flags, 0x1000, 0x100));
    }

    public static int libc_close(int descriptor) => FileCalls.Close(descriptor);

    public static int libc_fsync(int descriptor)
    {
        using var outside = HookTable.Leave();
        var files = ProgramProcess.Current.Files;
        if (files.Find(descriptor) is { } file)
            return files.Flush(file);
        return files.IsFolder(descriptor) ? files.FlushNames() : SystemError.Set(SystemError.BadDescriptor);
    }

    public static int libc_fdatasync(nint descriptor) => libc_fsync((int)descriptor);

    public static int libc_flock(nint descriptor, int operation) => FileCalls.FLock(descriptor, operation);

    /// <summary>Like some real file systems, the simulated one has no holes.</summary>
    public static int libc_fallocate(nint descriptor, int mode, long offset, long length) =>
        SystemError.Set(SystemError.InvalidArgument);

    /// <summary>Nor has it hard links.</summary>
    public static int libc_link(byte* file, byte* name) => SystemError.Set(SystemError.NotPermitted);

    /// <summary>It promises nothing about a crash, so it has no effect here.</summary>
    public static int libc_sync_file_range(nint descriptor, long offset, long length, uint flags) => 0;

    /// <summary>Fills a <c>struct statfs</c> of 15 numbers. The file system has no known type.</summary>
    public static int libc_statfs(byte* path, long* figures)
    {
        const int BlockBytes = 4096;
        var sizes = stackalloc long[3];
        if (MachineCalls.GetSpaceInfoForMountPoint(path, sizes) < 0)
            return -1;
        new Span<long>(figures, 15).Clear();
        figures[1] = figures[9] = BlockBytes;
        (figures[2], figures[3], figures[4]) = (sizes[2] / BlockBytes, sizes[1] / BlockBytes, sizes[0] / BlockBytes);
        return 0;
    }

    public static int libc_umask(int mask) => 0;

    public static int libc_eventfd(uint initial, int flags) => ProgramProcess.Current.Polls.CreateEvent();

    public static nint libc_write(nint descriptor, byte* buffer, nint length)
    {
        var polls = ProgramProcess.Current.Polls;
        if (!polls.IsEvent((int)descriptor))
            return FileCalls.Write(descriptor, buffer, (int)length);
        using (HookTable.Leave())
            polls.Signal((int)descriptor);
        return length;
    }

    public static int libc_epoll_create1(int flags) => ProgramProcess.Current.Polls.Create();

    public static int libc_epoll_ctl(nint poll, int operation, int descriptor, Interest* interest)
    {
        const int Remove = 2;
        using (HookTable.Leave())
            return ProgramProcess.Current.Polls.Watch(
                (int)poll, descriptor, operation == Remove ? null : *interest);
    }

    public static int libc_epoll_wait(nint poll, Interest* ready, int count, int milliseconds)
    {
        using (HookTable.Leave())
            return ProgramProcess.Current.Polls.Wait((int)poll, new Span<Interest>(ready, count), milliseconds);
    }

    public static void libc__exit(int code) => ProcessCalls.Exit(code);

    private static int Translate(int flags, int from, int to) => (flags & from) != 0 ? to : 0;
}
