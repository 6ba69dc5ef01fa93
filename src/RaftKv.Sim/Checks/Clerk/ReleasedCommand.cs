namespace RaftKv.Sim.Checks;

/// <summary>
/// Says whether the last release reads a command of the log. A simulated node of that release runs today's decoder, so
/// this reader stands in for its own. It shares no code with the product: whatever it does not know is too new.
/// </summary>
internal ref struct ReleasedCommand
{
    /// <summary>The protocol version of the last release. Change this reader only together with this number.</summary>
    public const int Protocol = 12;

    private const int HasOptions = 0x80;

    private ReadOnlySpan<byte> _rest;

    private ReleasedCommand(ReadOnlySpan<byte> command) => _rest = command;

    /// <summary>The part of a command that the release cannot read; <see langword="null"/> if there is none.</summary>
    public static string? WhyUnreadable(ReadOnlySpan<byte> command)
    {
        try
        {
            new ReleasedCommand(command).Command();
            return null;
        }
        catch (InvalidDataException unknown)
        {
            return unknown.Message;
        }
    }

    private static InvalidDataException Unknown(string what) => new(what);

    private void Command()
    {
        var version = Byte();
        if (version == 8)
        {
            Parts();
            version = Byte();
        }

        if (version is < 3 or > 7)
            throw Unknown($"the command version {version}");
        Number(); // the time
        Skip(8); // the client
        Numbers(2); // the request, and the first one that is not acknowledged
        var code = Request();
        Limits(code, quotas: version == 3 ? 0 : 1);
        if (version >= 6)
        {
            Flag(); // etcd's rules
            for (var ranges = Number(); ranges > 0; ranges--)
                Range();
        }

        if (!_rest.IsEmpty)
            throw Unknown("further fields");
    }

    private void Parts()
    {
        var parts = Number();
        if (parts >= 1 << 7)
            throw Unknown($"the parts 0x{parts:x}");
        if ((parts & 1) != 0 && Number() is > 7 and var format)
            throw Unknown($"the record of format {format}");
        if ((parts & 4) != 0)
        {
            Numbers(2); // the user, and the hash of the request
            Flag();
        }

        if ((parts & 8) != 0)
            ClassStamp();
        if ((parts & 64) != 0)
            Number(); // the leader's clock
    }

    private void ClassStamp()
    {
        Numbers(3);
        Skip(8 * Number());
        Number();
        Skip(8 * Number());
        Number();
        Skip(8);
    }

    /// <returns>The operation's number, with the mark of options.</returns>
    private int Request()
    {
        var code = Byte();
        var hasOptions = code >= HasOptions;
        Fields(code & ~HasOptions, hasOptions);
        if (hasOptions)
            Options(code & ~HasOptions);
        return code;
    }

    private void Fields(int operation, bool hasOptions)
    {
        switch (operation)
        {
            case 1 or 4 or 20: // Get, Delete, Alarm
                Bytes();
                break;
            case 2 or 3: // Put, Append
                Bytes();
                Bytes();
                break;
            case 5: // CompareAndSwap
                Bytes();
                OptionalBytes();
                Bytes();
                break;
            case 6 or 11: // Scan, DeleteRange
                Range();
                break;
            case 7:
                Transaction(hasOptions);
                break;
            case 8 or 9 or 10 or 18 or 19: // sessions, BeginHistory, ExpireLeases
                break;
            case 12 or 14 or 15 or 16: // Compact, KeepLease, RevokeLease, ReadLeases
                Number();
                break;
            case 13: // GrantLease
                Numbers(2);
                break;
            case 32 or 33: // Call, Query
                Bytes();
                Bytes();
                break;
            default:
                throw Unknown($"the operation {operation}");
        }
    }

    private void Options(int operation)
    {
        switch (operation)
        {
            case 6:
                Number(); // the revision
                Flag();
                break;
            case 7:
                break;
            case 14:
                Numbers(Number());
                break;
            case <= 11:
                Number(); // the lease
                Flag();
                Flag();
                Flag();
                break;
            default:
                throw Unknown($"options of the operation {operation}");
        }
    }

    private void Transaction(bool hasOptions)
    {
        for (var compares = Number(); compares > 0; compares--)
        {
            Bytes();
            OptionalBytes();
            if (hasOptions)
                CompareOptions();
        }

        Branch();
        Branch();
    }

    private void CompareOptions()
    {
        var target = Byte();
        var relation = Byte();
        if (target > 4 || relation > 3)
            throw Unknown($"a compare of the kind {target}, {relation}");
        Number();
        if (Flag())
            Range();
    }

    private void Branch()
    {
        for (var operations = Number(); operations > 0; operations--)
        {
            var operation = Request() & ~HasOptions;
            if (operation is not (<= 4 or 6 or 7 or 11))
                throw Unknown($"the operation {operation} in a transaction");
        }
    }

    private void Limits(int code, int quotas)
    {
        var count = (code & ~HasOptions) switch
        {
            <= 4 when code >= HasOptions => quotas + 2,
            2 or 5 or 13 => quotas,
            3 => quotas + 1,
            7 or 11 => quotas + 2,
            6 or 8 => 2,
            _ => 0,
        };
        Numbers((ulong)count);
    }

    private void Range()
    {
        Bytes();
        Bytes();
        OptionalBytes();
        Number();
    }

    private void OptionalBytes()
    {
        if (Flag())
            Bytes();
    }

    private void Bytes() => Skip(Number());

    private bool Flag() => Byte() switch
    {
        0 => false,
        1 => true,
        var other => throw Unknown($"the flag {other}"),
    };

    private void Numbers(ulong count)
    {
        for (; count > 0; count--)
            Number();
    }

    private ulong Number()
    {
        var number = 0UL;
        for (var shift = 0; ; shift += 7)
        {
            var next = Byte();
            number |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return number;
        }
    }

    private int Byte() => Skip(1)[0];

    private ReadOnlySpan<byte> Skip(ulong count)
    {
        if (count > (ulong)_rest.Length)
            throw Unknown("another layout of the fields");
        var skipped = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return skipped;
    }
}
